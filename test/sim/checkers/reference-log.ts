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
  readonly #chains: CheckStatusChains;

  /** `isServer` says whether the node with this name runs a server. Default: no node does. */
  constructor(violations: Violations, isServer: (node: string) => boolean = () => false) {
    this.#violations = violations;
    this.#chains = new CheckStatusChains(isServer);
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

/** What the last event of a check has said. */
interface LastEvent {
  readonly status: string;
  readonly service: string;
  /** The ids of the services that its node has deregistered since. */
  readonly deregistered: Set<string>;
}

/**
 * Returns the statuses from which the next event of a check may start. `service.deregistered` also removes
 * the checks of the service. A check can move to another service without an event, so its removal is certain
 * only if both events name the deregistered service.
 */
function statusesBefore(last: LastEvent | undefined, service: string): string[] {
  if (last === undefined || (last.service === service && last.deregistered.has(service))) return [''];
  return last.deregistered.size > 0 ? [last.status, ''] : [last.status];
}

/**
 * Follows the status of each check from event to event, and knows when the catalog drops checks without an
 * event.
 */
class CheckStatusChains {
  readonly #isServer: (node: string) => boolean;
  /** By node, then by check. */
  readonly #statuses = new Map<string, Map<string, LastEvent>>();
  readonly #left = new Set<string>();
  /** The nodes whose name a host with another node id is about to take over. */
  readonly #replaced = new Set<string>();
  /** The servers that were removed from Raft. */
  readonly #removedServers = new Set<string>();

  constructor(isServer: (node: string) => boolean) {
    this.#isServer = isServer;
  }

  /** Describes the error if the event does not continue the ones before; else null. */
  follow(event: HealthEvent): string | null {
    const { Kind, Node, Service, Check, From, To, Offset } = event;
    if (!Kind.startsWith('check.')) {
      this.#followNode(event);
      return null;
    }
    const checks = this.#statuses.get(Node) ?? new Map<string, LastEvent>();
    this.#statuses.set(Node, checks);
    const before = statusesBefore(checks.get(Check), Service);
    if (Kind === 'check.removed') checks.delete(Check);
    // The late results of a node that has left are logged, but add no check to the catalog.
    else if (checks.has(Check) || !this.#left.has(Node))
      checks.set(Check, { status: To, service: Service, deregistered: new Set() });
    if (before.includes(From)) return null;
    return `event ${Offset}: ${Node}/${Check} changes from "${From}" to "${To}", but was "${before[0]}"`;
  }

  #followNode({ Kind, Node, Service, Evidence }: HealthEvent): void {
    if (Kind === 'service.deregistered')
      for (const { deregistered } of this.#statuses.get(Node)?.values() ?? []) deregistered.add(Service);
    const hasReturned = Kind === 'node.joined' || Kind === 'node.recovered';
    if (Kind === 'server.added') this.#removedServers.delete(Node);
    if (Kind === 'server.removed') this.#removedServers.add(Node);
    if (Kind === 'node.left') this.#left.add(Node);
    if (hasReturned || Kind === 'node.reaped') this.#left.delete(Node);
    if (Kind === 'node.failed' && (Evidence as { Reason?: string } | null)?.Reason === 'replaced')
      this.#replaced.add(Node);
    const isTakenOver = hasReturned && this.#replaced.delete(Node);
    // A server that has left keeps its checks, because the server remains a voter.
    const losesChecks = this.#left.has(Node) && (!this.#isServer(Node) || this.#removedServers.has(Node));
    if (Kind === 'node.reaped' || isTakenOver || losesChecks) this.#statuses.delete(Node);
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
