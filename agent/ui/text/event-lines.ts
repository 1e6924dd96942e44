/**
 * Combines the events of a start into one line. When an agent restarts, the log has an event for each of its
 * services and one or two for each of its checks, which would push everything else out of a list. An edit
 * is one line too, with the events that it has caused.
 */
import { byObservation, observedAt } from '../../../proto/schema/event-time.ts';
import type { ApiFoundEvents } from '../../api/http/events/event-routes-schemas.ts';

export type FoundEvent = ApiFoundEvents['Events'][number];

export interface EventLine {
  /** The event that the line is about. For the start of an agent, it is `node.joined` or `node.recovered`. */
  readonly main: FoundEvent;
  /** All events of the line, newest first. */
  readonly events: readonly FoundEvent[];
}

/**
 * The longest pause between two events of one start. A shutdown and a return that are further apart are two
 * lines.
 */
const pauseMsMax = 5 * 60_000;

/**
 * Whether every start has such events. A first result that is a failure is not among them, so it gets its own
 * line.
 */
function isRoutine({ Event: { Kind, From, To, Cause } }: FoundEvent): boolean {
  if (Cause === 'cascade' && From === '') return true;
  if (Kind === 'check.changed')
    return To === 'pending' || (['', 'pending'].includes(From) && To === 'passing');
  if (Kind === 'check.added') return !isFailing(To);
  return Kind === 'service.registered';
}

function isFailing(status: string): boolean {
  return ['warning', 'critical', 'stale'].includes(status);
}

export function isReturn({ Event: { Kind } }: FoundEvent): boolean {
  return Kind === 'node.joined' || Kind === 'node.recovered';
}

export function isEdit({ Event: { Kind } }: FoundEvent): boolean {
  return Kind === 'definitions.applied';
}

export function isPlanChange({ Event }: FoundEvent): boolean {
  return Event.Kind === 'maintenance.planned';
}

/** The leader starts or ends maintenance within this time after a person has asked for that. */
const planMsMax = 3_000;

/** Returns the words to search for. A pasted line has a time, and more words than a search takes. */
export function searchWords(typed: string): string {
  const [line = ''] = typed.split(/Services on it:|\(reported .* late\)|\d+ events|[^.]*\d:\d\d:\d\d.* ago/);
  return line.trim().split(/\s+/).slice(0, 16).join(' ');
}

export function timeOf({ Event }: FoundEvent): number {
  return Date.parse(observedAt(Event));
}

/** Whether `older` is the next event of this start of the same node. */
function continues(start: readonly FoundEvent[], older: FoundEvent): boolean {
  const newer = start.at(-1)!;
  // The services and checks of a node go just before the node does.
  if (older.Event.Cause === 'cascade' && older.Event.To === '') return older.Event.Time === newer.Event.Time;
  if (Math.abs(timeOf(newer) - timeOf(older)) > pauseMsMax) return false;
  if (isPlanChange(older))
    return (
      /^maintenance\.(started|ended)/.test(newer.Event.Kind) && timeOf(newer) - timeOf(older) < planMsMax
    );
  if (!isRoutine(newer) && !isReturn(newer)) return false;
  const returned = start.find(isReturn)?.Event;
  if (returned === undefined) return isRoutine(older) || isReturn(older);
  // An agent runs its checks before the servers notice its return, and reports them afterwards.
  if (isRoutine(older)) return older.Event.Offset > returned.Offset;
  return returned.Kind === 'node.joined' && older.Event.Kind === 'node.left';
}

/** Whether `edit` has stored definitions, and has caused `found` in the same step. */
function hasCaused(edit: FoundEvent, { Event: found }: FoundEvent): boolean {
  if (!isEdit(edit) || found.Time !== edit.Event.Time || found.Cause !== 'operator') return false;
  return ['node.joined', 'node.reaped', 'check.added', 'check.updated', 'check.removed'].includes(found.Kind);
}

function withoutCascade(group: readonly FoundEvent[]): FoundEvent[] {
  return group.filter(({ Event }, at) => at === 0 || Event.Cause !== 'cascade');
}

/** Adds the titles of the removed targets and cron jobs, which only the event of the removal still has. */
export function withFormerTitles(events: readonly FoundEvent[]): FoundEvent[] {
  let former = {};
  return events.map((found) => {
    const { Kind, Node, Evidence } = found.Event;
    if (Kind === 'node.reaped') former = { ...former, [Node]: Object(Evidence).Title };
    return { ...found, Titles: { ...found.Titles, ...former } };
  });
}

/**
 * Turns events, newest first, into at most `linesMax` lines, newest first. The lines hold exactly the first
 * `used` events, so the next page can begin after these without skipping or repeating any.
 */
export function linesOf(
  events: readonly FoundEvent[],
  linesMax = Number.POSITIVE_INFINITY,
): { lines: EventLine[]; used: number } {
  let groups: FoundEvent[][] = [];
  const startsByNode = new Map<string, FoundEvent[]>();
  let used = 0;
  for (const found of events) {
    const { Node, Kind } = found.Event;
    const start = startsByNode.get(Node);
    if (start !== undefined && continues(start, found)) start.push(found);
    else if (groups.some((group) => hasCaused(found, withoutCascade(group).at(-1)!))) {
      const caused = groups.filter((group) => hasCaused(found, withoutCascade(group).at(-1)!));
      const all = [...caused.flat().sort((a, b) => b.Event.Offset - a.Event.Offset), found];
      groups = [...groups.filter((group) => !caused.includes(group)), all];
      for (const { Event } of all) startsByNode.delete(Event.Node);
    } else if (groups.length === linesMax) break;
    else {
      groups.push([found]);
      if (isRoutine(found) || /^(node\.|maintenance\.|service\.deregistered)/.test(Kind))
        startsByNode.set(Node, groups.at(-1)!);
    }
    used += 1;
  }
  const lines = groups.map((group) => ({
    main: group.find(isEdit) ?? group.find(isReturn) ?? group.find(isPlanChange) ?? group[0]!,
    events: group,
  }));
  return { lines: lines.sort((a, b) => byObservation(b.main.Event, a.main.Event)), used };
}
