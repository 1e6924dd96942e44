/**
 * What the uptime history makes of an absence of the servers. What was down before and after it counts as down
 * during it. An agent reports afterwards when its checks have recovered, but for a target the servers only get
 * the present results, so this file works out what those say about the absence.
 */
import { affectsDiscovery } from '../../../../proto/schema/check-labels.ts';
import type { TargetChange } from '../../../../proto/schema/rpc/applied.ts';
import { hasParent } from '../causes/declared.ts';
import { membersOf } from '../causes/member.ts';
import type { Failure } from '../causes/parent-kind.ts';
import { detectionOf } from './failed-parents.ts';
import { correctSpan, type RecordChange, timeOf } from './record.ts';
import { lateMs } from './track.ts';

/** How long agents may take to start the checks of all their targets. */
const firstRunsMs = 60_000;

/**
 * Call it before the check of a target gets another status. `seen` is undefined if its agents have not seen the
 * change, as after their own restart. Returns when the change happened, in Unix milliseconds, if that was in the
 * last absence of the servers.
 */
export function placeInAbsence(
  change: RecordChange,
  check: Failure,
  status: string,
  seen: TargetChange | undefined,
): number | undefined {
  const { state, catalog, wallMs } = change;
  const absence = state.recordTime?.gaps.findLast(({ isAbsence }) => isAbsence);
  if (absence === undefined) return undefined;
  const { nowRecordedMs } = timeOf(change);
  const { fromRecordedMs, untilRecordedMs } = absence;
  const isFirstResult = nowRecordedMs - untilRecordedMs <= firstRunsMs + detectionOf(state, check).recoveryMs;
  if (!isFirstResult) return undefined;
  const { agoMs = 0, formerAgoMs = Infinity } = seen ?? {};
  const isInAbsence = fromRecordedMs <= nowRecordedMs - agoMs && nowRecordedMs - agoMs < untilRecordedMs;
  if (isInAbsence && Date.parse(catalog.check(check.node, check.check)!.lastChange) < wallMs - agoMs) {
    // Whether a parent explains the failure is decided by which of the two the servers learn of first.
    const mayBeExplained = hasParent(catalog, check) || membersOf({ state }, check).length > 0;
    return status === 'critical' && mayBeExplained ? undefined : wallMs - agoMs;
  }
  const lastSeenRecordedMs = nowRecordedMs - formerAgoMs;
  if (lastSeenRecordedMs < untilRecordedMs && isOnlyFailure(change, check))
    forgetDownTime(change, check.node, Math.max(fromRecordedMs, lastSeenRecordedMs), untilRecordedMs);
  return undefined;
}

function isOnlyFailure({ catalog }: RecordChange, { node, check }: Failure): boolean {
  const critical = catalog.checksOf(node).filter((row) => row.status === 'critical' && affectsDiscovery(row));
  return critical.length === 1 && critical[0]!.id === check;
}

/** Nobody knows when the target has recovered, so its down time ends where it was last seen. */
function forgetDownTime(
  change: RecordChange,
  node: string,
  fromRecordedMs: number,
  returnRecordedMs: number,
): void {
  const { countedNodes } = change.state;
  const known = countedNodes.get(node);
  const part = known?.parts[0];
  const [sinceRecordedMs = 0, health] = part?.changes.at(-1) ?? [];
  if (health !== 'down' || sinceRecordedMs >= returnRecordedMs) return;
  const span = [Math.max(fromRecordedMs, sinceRecordedMs), timeOf(change).nowRecordedMs] as const;
  const changes = correctSpan(change, node, part!, span, () => 'unknown');
  countedNodes.set(node, { ...known!, parts: known!.parts.with(0, { ...part!, changes }) });
}

/**
 * Call it when the servers have lost a part of their history, as with a disk from an image. What agents had
 * reported in that time is gone, so the absence that has just ended is unknown for everything.
 */
export function forgetAbsence(change: RecordChange): void {
  const time = change.state.recordTime;
  const at = time?.gaps.findLastIndex(({ isAbsence }) => isAbsence) ?? -1;
  if (time === null || at === -1) return;
  const { isAbsence: _, ...span } = time.gaps[at]!;
  if (time.nowRecordedMs - span.untilRecordedMs < lateMs)
    change.state.recordTime = { ...time, gaps: time.gaps.with(at, span) };
}
