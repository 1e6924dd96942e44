/**
 * The expected event log: the events in the order in which a server applied them first. Servers and
 * subscribers are compared with it. In addition, the `From` status of each event of a check must be the `To`
 * status of the event before.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Violations } from './violations.ts';

export class ReferenceLog {
  readonly #violations: Violations;
  readonly #events: HealthEvent[] = [];
  readonly #chains = new CheckStatusChains();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  get last(): number {
    return this.#events.length;
  }

  get events(): readonly HealthEvent[] {
    return this.#events;
  }

  /** A server has applied an entry with these events. */
  applied(server: string, events: readonly HealthEvent[]): void {
    for (const event of events) {
      if (event.Offset === this.last + 1) this.#append(event);
      else this.compare(server, event);
    }
  }

  /** A server or subscriber has this event. */
  compare(reader: string, event: HealthEvent): void {
    const known = this.#events[event.Offset - 1];
    this.#violations.check(
      known !== undefined && isSameEvent(known, event),
      'event log',
      () => `${reader} has ${JSON.stringify(event)}, and event ${event.Offset} is ${JSON.stringify(known)}`,
    );
  }

  #append(event: HealthEvent): void {
    const broken = this.#chains.follow(event);
    this.#violations.check(broken === null, 'unbroken chain', () => broken!);
    this.#events.push(event);
  }
}

/** Follows the status of each check from event to event. */
class CheckStatusChains {
  readonly #lastEvents = new Map<string, HealthEvent>();

  /** Describes the error if the event does not continue the ones before; else null. */
  follow(event: HealthEvent): string | null {
    const { Kind, Node, Check, From, To, Offset } = event;
    if (!Kind.startsWith('check.')) return null;
    const { To: before = '', Unlisted } = this.#lastEvents.get(`${Node}/${Check}`) ?? {};
    this.#lastEvents.set(`${Node}/${Check}`, event);
    // A check that was not listed can begin anew.
    if (From === before || (Unlisted && From === '')) return null;
    return `event ${Offset}: ${Node}/${Check} changes from "${From}" to "${To}", but was "${before}"`;
  }
}

export function isSameEvent(a: HealthEvent, b: HealthEvent): boolean {
  if (a === b) return true;
  const isSame =
    a.Offset === b.Offset &&
    a.Time === b.Time &&
    a.Kind === b.Kind &&
    a.Node === b.Node &&
    a.Check === b.Check &&
    a.From === b.From &&
    a.To === b.To &&
    a.Output === b.Output &&
    a.Revision === b.Revision &&
    a.ObservedAt === b.ObservedAt;
  return isSame && JSON.stringify(a.Evidence) === JSON.stringify(b.Evidence);
}
