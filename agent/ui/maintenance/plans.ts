/** A plan of maintenance for several nodes or sites, which the servers store as one silence for each. */

import type { ListedNode } from '../../../proto/schema/lists.ts';
import { groupPlans } from '../../../proto/status-page/plan-groups.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { request, userKey, withParams } from '../data/api.ts';
import { reloadSilences } from '../data/silences.ts';

export type Plan = readonly [ApiSilence, ...ApiSilence[]];

/** What is maintained. `name` may be a pattern, if a command has made the plan. */
export interface Subject {
  readonly name: string;
  readonly title: string;
  readonly isSite: boolean;
}

export function subjectOfPlan({ Node, Title, Labels }: ApiSilence): Subject {
  const name = Labels.site ?? Node;
  return { name, title: Title ?? name, isSite: Labels.site !== undefined };
}

/** Returns the plans that are not over: the running ones, and then the others by their next start. */
export function plansIn(silences: readonly ApiSilence[]): Plan[] {
  const open = silences.filter(({ Maintenance, ActiveUntil, Next }) => Maintenance && (ActiveUntil || Next));
  const plans = groupPlans(
    open,
    (each) => [each.For, each.Cron, each.Timezone, each.End, each.Reason, each.By, each.Announcement],
    ({ ActiveUntil, Next }) => Date.parse(ActiveUntil || Next),
  );
  return plans.sort(([a], [b]) => (a.ActiveUntil ? '' : a.Next).localeCompare(b.ActiveUntil ? '' : b.Next));
}

/**
 * Stores one silence with these fields for each subject, and ends the other silences of the plan. `ids` has the
 * silences by the names of their subjects. It gets the new ones, so that a second attempt plans nothing twice.
 */
export async function savePlan(subjects: readonly Subject[], fields: object, ids: Map<string, string>) {
  for (const { name, isSite } of subjects) {
    const id = ids.get(name) ?? crypto.getRandomValues(new Uint32Array(1))[0]!.toString(16).padStart(8, '0');
    ids.set(name, id);
    const body = { [isSite ? 'Site' : 'Node']: name, Maintenance: true, ...fields };
    await request(`/v1/silences/${encodeURIComponent(id)}`, { method: 'PUT', body });
  }
  const removed = [...ids].filter(([name]) => !subjects.some((subject) => subject.name === name));
  await endSilences(removed.map(([, id]) => id));
}

/** With `current`, a repeated plan only ends for this time. */
export async function endSilences(ids: readonly string[], current?: true): Promise<void> {
  const params = { current, by: localStorage.getItem(userKey) ?? '' };
  try {
    for (const id of ids)
      await request(withParams(`/v1/silences/${encodeURIComponent(id)}`, params), { method: 'DELETE' });
  } finally {
    await reloadSilences();
  }
}

export function subjectOfNode({ Name, Title, Kind }: ListedNode): Subject {
  return { name: Name, title: Title || Name, isSite: Kind === 'site' };
}
