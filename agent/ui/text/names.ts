import type { ApiProblem } from '../../../proto/schema/api/problem.ts';
import { consulServiceName } from '../../../proto/schema/constants.ts';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import { withInstance } from '../../../proto/wording/instance-name.ts';

/** Joins the first names of a list that has `count` names in total, such as `a, b and 7 more`. */
export function listText(first: readonly string[], count: number): string {
  return (
    first.join(', ') + (count > first.length ? ` and ${(count - first.length).toLocaleString()} more` : '')
  );
}

/**
 * Returns the name to show for a service. The servers register themselves as `consul`, because Consul's
 * clients look for that name.
 */
export function serviceTitle(name: string): string {
  return name === consulServiceName ? 'Servers' : name;
}

/** Returns the name of a problem's check, with the instance of the service. */
export function checkNameOf({ CheckName, CheckID, ServiceName, ServiceID }: ApiProblem): string {
  return withInstance(CheckName || CheckID, ServiceName, ServiceID);
}

/** Returns the services of a host, without that of the servers, which the user has not defined. */
export function ownServices({ Services, ServiceCount }: Pick<ListedNode, 'Services' | 'ServiceCount'>) {
  const names = Services.filter((name) => name !== consulServiceName);
  return { names, count: ServiceCount - (Services.length - names.length) };
}

/** The list of each kind of node: its part of the page's URL, and its title. */
export const kindLists = {
  target: { page: 'websites', title: 'Websites and devices' },
  host: { page: 'hosts', title: 'Hosts' },
  job: { page: 'cron-jobs', title: 'Cron jobs' },
  site: { page: 'sites', title: 'Sites' },
} as const;
