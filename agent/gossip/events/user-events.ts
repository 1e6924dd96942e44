/**
 * Keeps the newest user events for `/v1/event/list`, both events fired through the Consul API and plain Serf
 * events. Events whose filters do not match this node are left out.
 */
import { createHash } from 'node:crypto';
import { isExpected } from '../../../proto/errors.ts';
import { compileRegex, RegexEffort } from '../../../proto/filter/regex.ts';
import {
  type ConsulEvent,
  consulEventPrefix,
  consulPrefix,
  decodeConsulEvent,
} from '../../../proto/gossip/serf/consul-event.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { Notifier } from '../../../proto/runtime/tasks/notifier.ts';
import type { OwnService } from '../../../proto/schema/catalog.ts';
import type { UserEvent } from '../core/membership.ts';

/**
 * Name prefix of the user events that rollcall agents send each other. They are listed by `/v1/events/local`
 * instead of `/v1/event/list`.
 */
export const ownEventPrefix = 'rollcall:';

/** Number of user events that are kept, as in Consul. */
export const userEventsKept = 256;

export interface ListedEvent {
  readonly ID: string;
  readonly Name: string;
  /** The payload in base64, or null if it is empty. */
  readonly Payload: string | null;
  readonly NodeFilter: string;
  readonly ServiceFilter: string;
  readonly TagFilter: string;
  /** 1 for an event fired through the Consul API, 0 for a plain Serf event. */
  readonly Version: number;
  readonly LTime: number;
}

export interface UserEventsPorts {
  readonly clock: Clock;
  readonly node: string;
  services(): readonly Pick<OwnService, 'name' | 'tags'>[];
}

export class RecentUserEvents {
  readonly #ports: UserEventsPorts;
  readonly #notifier: Notifier;
  readonly #events: ListedEvent[] = [];

  constructor(ports: UserEventsPorts) {
    this.#ports = ports;
    this.#notifier = new Notifier(ports.clock);
  }

  receive(event: UserEvent): void {
    const listed = this.#listed(event);
    if (listed === undefined) return;
    this.#events.push(listed);
    if (this.#events.length > userEventsKept) this.#events.shift();
    this.#notifier.notify();
  }

  /** Returns the kept events with this name, oldest first. An empty `name` selects all events. */
  list(name: string): readonly ListedEvent[] {
    return this.#events.filter((event) => name === '' || event.Name === name);
  }

  /** Resolves at the next event, after `timeoutMs`, or when `signal` aborts. */
  waitForEvent(timeoutMs: number, signal: AbortSignal): Promise<void> {
    return this.#notifier.wait(timeoutMs, signal);
  }

  #listed(event: UserEvent): ListedEvent | undefined {
    const { name, ltime, payload } = event;
    if (name.startsWith(ownEventPrefix)) return undefined;
    if (!name.startsWith(consulPrefix)) {
      const plain = { id: idOf(event), name, payload, version: 0 };
      return shape({ ...plain, nodeFilter: '', serviceFilter: '', tagFilter: '' }, ltime);
    }
    const inner = name.startsWith(consulEventPrefix) ? decodeConsulEvent(payload) : undefined;
    return inner !== undefined && this.#matches(inner) ? shape(inner, ltime) : undefined;
  }

  /**
   * Whether the filters select this node. Filters that are invalid, or together too costly, select no node.
   */
  #matches({ nodeFilter, serviceFilter, tagFilter }: ConsulEvent): boolean {
    const effort = new RegexEffort();
    try {
      if (nodeFilter !== '' && !compileRegex(nodeFilter, effort).test(this.#ports.node)) return false;
      if (serviceFilter === '') return true;
      const service = compileRegex(serviceFilter, effort);
      const tag = tagFilter === '' ? null : compileRegex(tagFilter, effort);
      return this.#ports
        .services()
        .some(
          ({ name, tags }) => service.test(name) && (tag === null || tags.some((text) => tag.test(text))),
        );
    } catch (error) {
      if (isExpected(error)) return false;
      throw error;
    }
  }
}

/**
 * Computes the `X-Consul-Index` of the event list as Consul does: the XOR of the two halves of the last
 * event's id, as an unsigned number. It is 1 if there are no events.
 */
export function consulEventIndex(events: readonly ListedEvent[]): bigint {
  const digits = events.at(-1)?.ID.replaceAll('-', '') ?? '';
  if (!/^[0-9a-f]{32}$/i.test(digits)) return 1n;
  return BigInt(`0x${digits.slice(0, 16)}`) ^ BigInt(`0x${digits.slice(16)}`);
}

function shape(event: ConsulEvent, ltime: number): ListedEvent {
  return {
    ID: event.id,
    Name: event.name,
    Payload: payloadText(event.payload),
    NodeFilter: event.nodeFilter,
    ServiceFilter: event.serviceFilter,
    TagFilter: event.tagFilter,
    Version: event.version,
    LTime: ltime,
  };
}

export function payloadText(payload: Uint8Array): string | null {
  return payload.length === 0 ? null : Buffer.from(payload).toString('base64');
}

/**
 * Derives an id for a plain Serf event, which has none. The id is a hash of the event, so it is the same on
 * all agents.
 */
function idOf({ name, payload, ltime }: UserEvent): string {
  const hash = createHash('sha256').update(`${ltime} ${name}\0`).update(payload).digest('hex');
  return [
    hash.slice(0, 8),
    hash.slice(8, 12),
    hash.slice(12, 16),
    hash.slice(16, 20),
    hash.slice(20, 32),
  ].join('-');
}
