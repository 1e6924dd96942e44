/**
 * Keeps the changes that this agent learns from gossip: the check status changes of all agents, and the
 * membership changes that this agent sees. These events need no server, but may be incomplete. Only the
 * servers' event log is complete.
 */

import type { Clock } from '../../../proto/runtime/host.ts';
import { Notifier } from '../../../proto/runtime/tasks/notifier.ts';
import type { EventDraft } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import type { LocalEvent } from '../../../proto/schema/local-event.ts';
import { failureSentence, isFailureEvidence, noEvidence } from '../../../proto/wording/failure-sentence.ts';
import type { MembershipChange, UserEvent } from '../core/membership.ts';
import { checkEventName, decodeCheckEvent } from './check-event.ts';
import { decodeStallEvent } from './stall-event.ts';
import { ownEventPrefix } from './user-events.ts';

/** Number of events that are kept. Older events are dropped. */
export const localEventsKept = 1_000;
const followTimeoutMs = 60_000;

export class LocalEvents {
  readonly #clock: Clock;
  readonly #notifier: Notifier;
  readonly #events: LocalEvent[] = [];
  #received = 0;
  #invalid = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#notifier = new Notifier(clock);
  }

  receiveUserEvent({ name, payload }: UserEvent): void {
    if (!name.startsWith(ownEventPrefix)) return;
    const event = name === checkEventName ? fromCheckEvent(payload) : fromStallEvent({ name, payload });
    if (event === undefined) this.#invalid += 1;
    else this.#add(event.draft, event.omitted);
  }

  receiveChange(change: MembershipChange): void {
    const draft = fromMembershipChange(change);
    if (draft !== undefined) this.#add(draft, 0);
  }

  /** Returns the events that this agent has in memory, oldest first. */
  list(): readonly LocalEvent[] {
    return this.#events;
  }

  counts() {
    return { received: this.#received, invalid: this.#invalid };
  }

  /**
   * Yields new events until `signal` aborts. If the reader is too slow and events are dropped, it receives
   * the number of missed events instead.
   */
  async *follow(signal: AbortSignal): AsyncGenerator<LocalEvent | { readonly missed: number }> {
    let position = this.#received;
    while (!signal.aborted) {
      const first = this.#received - this.#events.length;
      if (position < first) {
        yield { missed: first - position };
        position = first;
      } else if (position < this.#received) {
        position += 1;
        yield this.#events[position - 1 - first]!;
      } else await this.#notifier.wait(followTimeoutMs, signal);
    }
  }

  #add(draft: EventDraft, omitted: number): void {
    const Time = new Date(this.#clock.wallMs()).toISOString();
    this.#events.push({ Schema: 1, Time, ...draft, Omitted: omitted });
    if (this.#events.length > localEventsKept) this.#events.shift();
    this.#received += 1;
    this.#notifier.notify();
  }
}

interface Decoded {
  readonly draft: EventDraft;
  readonly omitted: number;
}

function fromCheckEvent(payload: Uint8Array): Decoded | undefined {
  const event = decodeCheckEvent(payload);
  if (event === undefined) return undefined;
  const draft = draftEvent({
    ObservedAt: new Date(event.observedAtWallMs).toISOString(),
    Kind: 'check.changed',
    Node: event.node,
    Service: event.service,
    ServiceName: event.serviceName,
    Check: event.check,
    From: event.from,
    To: event.to,
    Output: event.output,
    Cause: event.cause,
  });
  return { draft, omitted: event.omitted };
}

function fromStallEvent(userEvent: Pick<UserEvent, 'name' | 'payload'>): Decoded | undefined {
  const event = decodeStallEvent(userEvent);
  if (event === undefined) return undefined;
  const { node: Node, text: Output } = event;
  return { draft: draftEvent({ Kind: 'agent.stalled', Node, Cause: 'check', Output }), omitted: 0 };
}

const memberEvents: Readonly<
  Record<MembershipChange['kind'], (Partial<EventDraft> & Pick<EventDraft, 'Kind'>) | undefined>
> = {
  joined: { Kind: 'node.joined', To: 'alive', Cause: 'join' },
  failed: { Kind: 'node.failed', From: 'alive', To: 'failed', Cause: 'probe' },
  recovered: { Kind: 'node.recovered', From: 'failed', To: 'alive', Cause: 'join' },
  left: { Kind: 'node.left', To: 'left', Cause: 'leave' },
  reaped: { Kind: 'node.reaped', Cause: 'reap' },
  /** A change of address or tags is not about health, so it creates no event. */
  updated: undefined,
};

/** The kinds of events that an agent can learn from gossip. */
export const localKinds: readonly string[] = [
  ...Object.values(memberEvents).flatMap((event) => event?.Kind ?? []),
  'check.changed',
  'agent.stalled',
];

function fromMembershipChange({ kind, member, evidence }: MembershipChange): EventDraft | undefined {
  const event = memberEvents[kind];
  if (event === undefined) return undefined;
  if (kind !== 'failed') return draftEvent({ ...event, Node: member.name });
  // Only the agent that declared the failure has evidence.
  const Evidence = isFailureEvidence(evidence) ? evidence : noEvidence;
  return draftEvent({ ...event, Node: member.name, Output: failureSentence(Evidence), Evidence });
}
