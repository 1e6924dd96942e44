import type { Problem } from '../../../../proto/schema/rpc/problems.ts';
import { failuresInRecord, phaseOf } from '../../../notify/decide/alerts/flapping.ts';
import { flapsOfProblems } from '../../../notify/records/problem-records.ts';
import { listedProblem } from '../../../state/fsm/problems/list.ts';
import { rowWithKey } from '../../../state/fsm/problems/state.ts';
import type { State } from '../../../state/fsm/state.ts';

/**
 * Adds to `open` what is flapping, and marks it. Such a problem stays open until it is steady, also in the
 * moments when the check passes. A failure that has lasted for a minute is not marked.
 */
export function withFlapping(
  state: Readonly<State>,
  now: { readonly clusterMs: number },
  open: readonly Problem[],
): Problem[] {
  const flapping = new Map<string, Problem>();
  for (const { key, severity, flap } of flapsOfProblems(state.notify)) {
    const phase = phaseOf(failuresInRecord(flap), (atClusterMs) => atClusterMs <= now.clusterMs);
    const row = phase === 'yes' && rowWithKey(state, key);
    // A warning that flaps must not hide that its check is critical now.
    if (!row || (severity === 'warning' && row.ended === null && row.status !== 'warning')) continue;
    const { ended, ...problem } = listedProblem(state, row, now);
    const isPassing = ended?.status === 'passing' || ended?.status === 'alive';
    flapping.set(key, { ...problem, ended: null, isFlapping: true, ...(isPassing && { isPassing }) });
  }
  return [...open.filter(({ key }) => !flapping.has(key)), ...flapping.values()];
}
