/**
 * Warns before a limit that the whole cluster shares is reached, and names its largest user.
 * `server/state/fsm/shared-limits.ts` has the limits.
 */
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Work } from '../../../proto/runtime/slices/scheduler.ts';
import { serverLimitNames } from '../../../proto/schema/rpc/self-monitoring.ts';
import type { WarningDraft } from '../../state/fsm/cluster/server-warnings.ts';
import { type LimitName, type SharedLimit, sharedLimits } from '../../state/fsm/shared-limits.ts';
import type { LeaderContext } from '../context.ts';
import { draftOf } from './find-warnings.ts';
import { type StateLimitName, type Usage, usagesOf } from './limit-usage.ts';
import type { ProbeResult } from './progress-probes.ts';

/**
 * Fractions of a limit at which its warning begins and ends. They differ so that usage hovering around 80 %
 * causes only one warning.
 */
const share = { begin: 0.8, end: 0.7 };

type Leader = Pick<LeaderContext, 'id' | 'clock' | 'state' | 'notify' | 'storeBytesMax'>;

/**
 * Returns the limit warnings that apply now. The output may be empty for a warning that is already open,
 * because it keeps its original text. Run this generator with `runSliced`.
 */
export function* findLimitWarnings(
  leader: Leader,
  probes: ReadonlyMap<ServerId, Pick<ProbeResult, 'usages'>>,
): Work<WarningDraft[]> {
  const warnings: WarningDraft[] = [];
  const usages = usagesOf(leader.state(), leader.clock.wallMs());
  for (const [name, usage] of Object.entries(usages) as Array<[StateLimitName, Usage]>) {
    const { isOpen, ...draft } = draftOf(leader, name, '', leader.id);
    const max = maxOf(name, leader);
    if (!isHigh(usage.atMost, max, isOpen)) continue;
    const used = yield* usage.used();
    if (!isHigh(used, max, isOpen)) continue;
    const output = isOpen ? '' : textOf(name, 'The cluster', used, max, yield* usage.largestUsers());
    warnings.push({ ...draft, output });
  }
  for (const [id, { usages: ofServer }] of probes) {
    for (const name of serverLimitNames) {
      const { isOpen, ...draft } = draftOf(leader, name, id, id);
      const usage = ofServer?.[name];
      // Keep an open warning if the server did not answer the probe, because it may still be near its limit.
      if (usage === undefined ? !isOpen : !isHigh(usage.used, usage.max, isOpen)) continue;
      const output = usage && textOf(name, `Server ${draft.node}`, usage.used, usage.max, [usage.largest]);
      warnings.push({ ...draft, output: output ?? '' });
    }
  }
  return warnings;
}

function maxOf(name: StateLimitName, leader: Leader): number {
  return name === 'store' ? leader.storeBytesMax : sharedLimits[name].max;
}

function isHigh(used: number, max: number, isOpen: boolean): boolean {
  return used >= max * share[isOpen ? 'end' : 'begin'];
}

function textOf(
  name: LimitName,
  owner: string,
  used: number,
  max: number,
  users: ReadonlyArray<{ readonly user: string; readonly amount: number }>,
): string {
  const { what, isBytes, advice }: SharedLimit = sharedLimits[name];
  const format = (amount: number) =>
    isBytes ? `${(amount / 2 ** 20).toFixed(1)} MiB` : amount.toLocaleString('en-US');
  const largest = users.map(({ user, amount }) => `${user} with ${format(amount)}`).join(', and ');
  return [
    `${owner} has reached ${format(used)} of at most ${format(max)} ${isBytes ? 'of ' : ''}${what}.`,
    'At the limit, new ones are refused.',
    `Largest user: ${largest}.`,
    `${advice[0]!.toUpperCase()}${advice.slice(1)}.`,
  ].join(' ');
}
