/**
 * A site is notified in place of its hosts. So the routes, silences and maintenance of these hosts decide who
 * is told about the site.
 */
import type { RouteConfig } from '../../proto/schema/notify/settings.ts';
import type { Problem, ProblemSubject } from '../../proto/schema/rpc/problems.ts';
import { isExpectedToAnswer } from '../state/catalog/site-counts.ts';
import { cronCheckId } from '../state/fsm/fleet/state.ts';
import { reportingNodeOf } from '../state/fsm/problems/link-parents.ts';
import { subjectOf } from '../state/fsm/problems/subject.ts';
import { namedOf, plannedOf } from '../state/fsm/silences/planned-suppression.ts';
import { hostsOfSite } from '../state/fsm/sites/state.ts';
import type { State } from '../state/fsm/state.ts';
import { matches } from './route-match.ts';
import { type Recipient, recipientsOf } from './routing.ts';

/** Returns the hosts for which the problem of a site stands. */
export function hostSubjects({ catalog }: Readonly<State>, site: string): ProblemSubject[] {
  return hostsOfSite(catalog, site)
    .filter(isExpectedToAnswer)
    .map(({ name }) => subjectOf(catalog, name));
}

/**
 * Returns the services that have failed with the site, the checks of the targets that only these hosts check,
 * and the cron jobs that report from the site.
 */
function dependentSubjects(
  state: Readonly<State>,
  site: Problem,
  hosts: ReadonlySet<string>,
): ProblemSubject[] {
  const { catalog, problems, agentTargets, targetAgents, cronRuns } = state;
  const jobs = [...cronRuns.keys()].filter((job) => {
    const name = reportingNodeOf(state, job)?.name ?? '';
    return name === site.node || hosts.has(name);
  });
  const services = new Set([...hosts].flatMap((node) => catalog.servicesOf(node).map(({ name }) => name)));
  const targets = new Set([...hosts].flatMap((node) => [...(agentTargets.get(node) ?? [])]));
  return [
    ...[...services]
      .flatMap((name) => problems.get('')?.get(name) ?? [])
      .filter(({ ended, severityOffset }) => ended === null && severityOffset >= site.offset)
      .map(({ subject }) => subject),
    ...[...targets]
      .filter((target) => targetAgents.get(target)?.every((node) => hosts.has(node)))
      .sort()
      .flatMap((target) => catalog.checksOf(target).map(({ id }) => subjectOf(catalog, target, id))),
    ...jobs.sort().map((job) => subjectOf(catalog, job, cronCheckId)),
  ];
}

/**
 * Like `recipientsOf`, for a site. It also has the recipients of each problem that the site suppresses,
 * unless that is silenced.
 */
export function siteRecipientsOf(
  routes: readonly RouteConfig[],
  state: Readonly<State>,
  site: Problem,
  hosts: readonly ProblemSubject[],
  nowWallMs: number,
): Recipient[] {
  const matchedBy = (subject: ProblemSubject) =>
    routes.map(({ match }) => Number(matches(match, subject, 'critical'))).join('');
  const seen = new Set([matchedBy(site)]);
  const recipients = recipientsOf(routes, site, 'critical');
  for (const subject of [
    ...hosts,
    ...dependentSubjects(state, site, new Set(hosts.map(({ node }) => node))),
  ]) {
    const matched = matchedBy(subject);
    if (seen.has(matched) || plannedOf(state, namedOf(subject), nowWallMs) !== null) continue;
    seen.add(matched);
    // The notification names the site. Each host still has its own first route, which a copy of the site
    // stands for.
    const instance = { ...site };
    recipients.push(...recipientsOf(routes, subject, 'critical').map((each) => ({ ...each, instance })));
  }
  return recipients;
}
