/** The status changes of a node and its checks, from the index of the event log. */
import { filterSliced, forEachSliced } from '../../proto/runtime/slices/lists.ts';
import type { Work } from '../../proto/runtime/slices/scheduler.ts';
import type { IndexColumns, IndexedEvent } from './index-columns.ts';

/** Status changes of one node or check, oldest first. There is at least one. */
export class Timeline {
  /** Status before the first known change. */
  readonly before: string;
  readonly offsets: number[] = [];
  readonly timesWallMs: number[] = [];
  /** The status after each change; '' if the node or check was removed. */
  readonly statuses: string[] = [];
  /**
   * When the check was removed together with its node or service, which in old events has no check event. Null if that
   * has not happened since the check's last change.
   */
  removedWallMs: number | null = null;
  /** Service of a check; '' for nodes and node checks. */
  service = '';

  constructor(before: string) {
    this.before = before;
  }

  get last(): string {
    return this.statuses.at(-1) ?? this.before;
  }

  add(offset: number, atWallMs: number, status: string): void {
    this.offsets.push(offset);
    this.timesWallMs.push(atWallMs);
    this.statuses.push(status);
    this.removedWallMs = null;
  }
}

/**
 * Returns the status changes of the given checks of a node, by check id. The id '' stands for the node
 * itself. Checks without a known change are left out.
 */
export function* timelinesOf(
  columns: IndexColumns,
  node: string,
  checks: readonly string[],
): Work<Map<string, Timeline>> {
  const wanted = new Set(checks);
  const timelines = new Map<string, Timeline>();
  const events = yield* filterSliced(columns.ofNode(node), ({ Check }) => Check === '' || wanted.has(Check));
  yield* forEachSliced(events.reverse(), (event) => {
    if (wanted.has(event.Check) && isStatusChange(event)) addChange(timelines, event);
    noteRemoval(timelines, event);
  });
  return timelines;
}

function isStatusChange({ Kind, Check, From, To }: IndexedEvent): boolean {
  if (Check === '') return Kind.startsWith('node.') && From !== To;
  return Kind.startsWith('check.') && Kind !== 'check.updated';
}

function addChange(timelines: Map<string, Timeline>, event: IndexedEvent): void {
  const timeline = timelines.getOrInsertComputed(event.Check, () => new Timeline(event.From));
  // Add a missing removal to the timeline. If a check is registered again without an earlier `check.removed`
  // event, the check was removed together with its node or service.
  if (event.From === '' && timeline.last !== '' && timeline.removedWallMs !== null)
    timeline.add(event.Offset, timeline.removedWallMs, '');
  // A check that has reported before its service was registered is added with the status that it has already.
  if (event.Kind !== 'check.added' || event.To !== timeline.last)
    timeline.add(event.Offset, event.atWallMs, event.To);
  timeline.service = event.Service;
}

function noteRemoval(timelines: Map<string, Timeline>, { Kind, Service, atWallMs }: IndexedEvent): void {
  const byNode = Kind === 'node.left' || Kind === 'node.reaped';
  if (!byNode && Kind !== 'service.deregistered') return;
  for (const [check, timeline] of timelines) {
    if (check !== '' && timeline.last !== '' && (byNode || timeline.service === Service))
      timeline.removedWallMs = atWallMs;
  }
}
