/**
 * Turns the leader's updates for subscribers into `problem.*` and `alert.*` events, and remembers which of
 * them are open. Nothing is decided here: see `server/notify/decide/subscribers/`. An update states how a
 * problem is now, so repeating it writes no second event.
 */

import * as z from 'zod';
import { affectedKey } from '../../../../proto/schema/affected.ts';
import type { ShapeOf } from '../../../../proto/schema/bounded.ts';
import { earlierStatesMax } from '../../../../proto/schema/constants.ts';
import type { EventDraft, HealthEvent, ProblemEvidence } from '../../../../proto/schema/event.ts';
import type { Change } from '../change.ts';
import { estimateFields, estimateOf } from '../estimates.ts';
import type { SkippedIndexesState } from '../events/skipped-indexes.ts';
import { ruleOf } from '../former-rules.ts';
import { type MemberState, siteOrMetaOf } from '../site-members.ts';
import { text, texts } from './fields.ts';

export interface SubscriberUpdate extends Pick<EventDraft, 'Output' | 'ObservedAt' | 'Title'> {
  /** `problem ID` or `alert ID`. The first word is also that of the kinds of the events. */
  readonly name: string;
  /** What has failed. Null for the end of a problem that the servers no longer store. */
  readonly subject:
    | (Pick<EventDraft, 'Node' | 'Service' | 'ServiceName' | 'Check'> & { Evidence: ProblemEvidence })
    | null;
  /** The severity, or `passing` for the end. */
  readonly To: 'warning' | 'critical' | 'passing';
  readonly Suppressed: string;
}

export const subscriberUpdate = z.object({
  name: text,
  subject: z
    .object({
      Node: text,
      Service: text,
      ServiceName: text,
      Check: text,
      Evidence: z.object({
        ID: text,
        Kind: z.enum(['check', 'node', 'service', 'server']),
        Since: text,
        Tags: z.array(text).max(1_000_000),
        Labels: texts,
        Services: z.array(text).max(1_000_000).exactOptional(),
        Affects: z
          .array(
            z.object({
              Node: text,
              Service: text,
              ServiceName: text,
              Check: text,
              Site: text,
              Tags: z.array(text).max(1_000_000),
              Labels: texts,
            }),
          )
          .max(1_000_000)
          .exactOptional(),
      }),
    })
    .nullable(),
  To: z.enum(['critical', 'warning', 'passing']),
  Output: text,
  Suppressed: text,
  ObservedAt: text,
  Title: text.optional(),
} satisfies ShapeOf<SubscriberUpdate>);

export interface SubscriberUpdatesState {
  /**
   * The first event of everything that subscribers know as open, by `SubscriberUpdate.name`, oldest first. `To`,
   * `Output`, `Title` and `Suppressed` are those of the newest change.
   */
  announced: Map<string, HealthEvent>;
}

/** What is read here of the problems of whole services. */
export interface LateProblems {
  readonly problems: ReadonlyMap<string, ReadonlyMap<string, { id: string; isLate?: boolean | undefined }>>;
}

/** Writes the events that bring subscribers from what they know to what `update` says. */
export function applyUpdate(
  change: Change<SubscriberUpdatesState & SkippedIndexesState & LateProblems & MemberState>,
  update: SubscriberUpdate,
): void {
  const { name, subject, To, Output, Suppressed, ObservedAt, Title } = update;
  const { announced } = change.state;
  const emit = (
    step: string,
    { Node, Service, ServiceName, Check, Evidence }: NonNullable<SubscriberUpdate['subject']> | HealthEvent,
    fields: Partial<EventDraft>,
  ) => {
    const Kind = `${name.slice(0, name.indexOf(' '))}.${step}` as EventDraft['Kind'];
    const Life = change.catalog.node(Node)?.life ?? 0;
    // The event of a check shows that its problem was reported late. A service may have no such event.
    const row = Node === '' ? change.state.problems.get('')?.get(ServiceName) : undefined;
    const isLate = step !== 'changed' && row?.isLate && name === `problem ${row.id}`;
    change.emit({
      Kind,
      ...(isLate && { Cause: 'late' }),
      Node,
      Service,
      ServiceName,
      Check,
      Evidence,
      Life,
      ObservedAt,
      To,
      Output,
      Suppressed,
      Title,
      ...fields,
    });
    change.markChanged('problems');
  };
  const known = announced.get(name);
  if (known !== undefined) {
    // Later events have the names of the first, even if a restarted check has a new id by now, so that a
    // filter selects all of them.
    const followUp = { From: known.To, Ref: known.Offset };
    const end = endOf(known, update, change.state.lostHistory.offset);
    if (end === null) {
      const emitChange = (From: string, Evidence: ProblemEvidence) => {
        const ObservedAt = From === To ? '' : ruleOf(change.state, severityTimeOf)(change, known, To);
        emit('changed', known, { ...followUp, From, Evidence, ObservedAt });
        announced.set(name, { ...known, To, Output, Suppressed, Evidence, ...(Title && { Title }) });
      };
      if (To !== known.To || Suppressed !== known.Suppressed) emitChange(known.To, withEarlierState(known));
      const longer = withAddedEntries(announced.get(name)!, update, change.state.events.last + 1);
      if (longer !== null) emitChange(To, longer);
      return;
    }
    // No receiver is told of an end that only the event log needs.
    const ofEnd =
      name.startsWith('alert ') && (end !== Output || Title === undefined)
        ? { Title: subject === null && known.Title ? `No longer applies: ${known.Title}` : end }
        : {};
    emit('resolved', known, {
      ...followUp,
      To: 'passing',
      Output: end,
      Suppressed: known.Suppressed,
      ...ofEnd,
    });
    announced.delete(name);
  }
  if (To === 'passing' || subject === null) return;
  const Site = siteOrMetaOf(change.state, subject.Node);
  const names = { node: subject.Node, check: subject.Check, serviceName: subject.ServiceName };
  const observedWallMs = Date.parse(ObservedAt);
  emit('opened', subject, {
    ...estimateFields(estimateOf(change.state, names, observedWallMs), observedWallMs),
    ...(Site !== '' && { Evidence: { ...subject.Evidence, Site } }),
  });
  announced.set(name, change.events.at(-1)!);
}

/** Returns when the check of a problem got this severity, or '' if it has another status by now. */
export function severityTimeOf({ catalog }: Change, { Node, Check }: HealthEvent, severity: string): string {
  const check = catalog.check(Node, Check);
  return check?.status === severity ? check.lastChange : '';
}

/** Returns the evidence with the new entries of `Affects`, or null if there are none. See `event-view.ts`. */
function withAddedEntries(
  known: HealthEvent,
  { subject, To }: SubscriberUpdate,
  Added: number,
): ProblemEvidence | null {
  const evidence = known.Evidence as ProblemEvidence;
  if (To !== 'critical' || subject?.Evidence.Affects === undefined || !canGrow(evidence)) return null;
  const { Affects = [] } = evidence;
  const keys = new Set(Affects.map(affectedKey));
  const added = subject.Evidence.Affects.filter((entry) => !keys.has(affectedKey(entry)));
  if (added.length === 0) return null;
  return { ...evidence, Affects: [...Affects, ...added.map((entry) => ({ ...entry, Added }))] };
}

/** False for an alert whose first event has only `Services`, by which subscribers have selected it. */
export function canGrow({ Affects, Services }: ProblemEvidence): boolean {
  return Affects !== undefined || Services === undefined;
}

/** Returns the `Output` with which the events of `known` end, or null if they continue. */
function endOf(
  known: HealthEvent,
  { subject, To, Output }: SubscriberUpdate,
  lostOffset: number,
): string | null {
  // The id of a check can be used again for another service, whose output the readers of the first service
  // may not see.
  if (subject !== null && subject.ServiceName !== known.ServiceName)
    return 'The check now belongs to another service.';
  if (To === 'passing') return Output;
  // Subscribers may have got the end already, in an event that was lost. So the failure needs a new
  // beginning.
  return known.Offset <= lostOffset
    ? 'The servers have lost events. This problem still exists, and the next event opens it again.'
    : null;
}

/**
 * Adds the state of this event to `Evidence.Earlier`, from which `proto/filter/problem-ends.ts` tells who
 * needs the end.
 */
function withEarlierState({ Evidence, To, Suppressed = '' }: HealthEvent): ProblemEvidence {
  const evidence = Evidence as ProblemEvidence;
  const others = (evidence.Earlier ?? []).filter((each) => each.To !== To || each.Suppressed !== Suppressed);
  return { ...evidence, Earlier: [...others, { To, Suppressed }].slice(-earlierStatesMax) };
}
