/**
 * The expected event log: the events in the order in which a server applied them first. Servers and subscribers are compared
 * with it. In addition, the `From` status of each event of a check must be the `To` status of the event before.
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

interface KnownStatus {
  readonly status: string;
  /** The node has left since or before: servers then keep their checks, other nodes lose them. */
  mayBeGone: boolean;
}

/** Follows the status of each check from event to event. */
export class CheckStatusChains {
  /** By node, then by check. */
  readonly #statuses = new Map<string, Map<string, KnownStatus>>();
  readonly #left = new Set<string>();

  /** Describes the error if the event does not continue the ones before; else null. */
  follow(event: HealthEvent): string | null {
    const { Kind, Node, Check, From, To, Offset, Evidence } = event;
    if (Kind === 'node.reaped') this.#statuses.delete(Node);
    if (Kind === 'node.joined') this.#left.delete(Node);
    if (Kind === 'node.left') this.#left.add(Node);
    // A host with another node id that takes the name over replaces the checks without events.
    const isReplaced =
      Kind === 'node.failed' && (Evidence as { Reason?: string } | null)?.Reason === 'replaced';
    if (Kind === 'node.left' || isReplaced) {
      for (const known of this.#statuses.get(Node)?.values() ?? []) known.mayBeGone = true;
    }
    if (!Kind.startsWith('check.')) return null;
    let checks = this.#statuses.get(Node);
    if (checks === undefined) {
      checks = new Map();
      this.#statuses.set(Node, checks);
    }
    const before = checks.get(Check) ?? { status: '', mayBeGone: false };
    if (Kind === 'check.removed') checks.delete(Check);
    else checks.set(Check, { status: To, mayBeGone: this.#left.has(Node) });
    if (From === before.status || (before.mayBeGone && From === '')) return null;
    return `event ${Offset}: ${Node}/${Check} changes from "${From}" to "${To}", but was "${before.status}"`;
  }

  /** Starts again, since the next events are missing. */
  forget(): void {
    this.#statuses.clear();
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
