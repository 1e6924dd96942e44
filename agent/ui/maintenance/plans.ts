/** A plan of maintenance for several nodes or sites, which the servers store as one silence for each. */

import { groupPlans } from '../../../proto/status-page/plan-groups.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { author, change, withParams } from '../data/api.ts';
import { silencesPath } from '../data/silences.ts';

export type Plan = readonly [ApiSilence, ...ApiSilence[]];

/** What is maintained. `name` may be a pattern, if a command has made the plan. */
export interface Subject {
  readonly name: string;
  readonly isSite: boolean;
}

export function subjectOfPlan({ Node, Title, Labels }: ApiSilence): Subject & { title: string } {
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

function pathOf({ ID, Revision }: Pick<ApiSilence, 'ID' | 'Revision'>, params = {}): string {
  return withParams(`${silencesPath}/${encodeURIComponent(ID)}`, { cas: Revision, ...params });
}

/** Stores one silence with these fields for each subject, and ends the other silences of `before`. */
export async function savePlan(
  subjects: readonly Subject[],
  fields: object,
  before: readonly ApiSilence[],
  idOf: (name: string) => string,
): Promise<void> {
  const stored = new Map(before.map((each) => [subjectOfPlan(each).name, each]));
  for (const { name, isSite } of subjects) {
    const body = { [isSite ? 'Site' : 'Node']: name, Maintenance: true, ...fields };
    await change(pathOf(stored.get(name) ?? { ID: idOf(name) }), { body });
    stored.delete(name);
  }
  await endSilences([...stored.values()]);
}

/** With `current`, a repeated plan only ends for this time. */
export async function endSilences(silences: readonly ApiSilence[], current?: true): Promise<void> {
  for (const each of silences) await change(pathOf(each, { current, by: author() }), { method: 'DELETE' });
}
