/** Keeps a cluster busy with changes that page nobody, and remembers those that were confirmed. */
import { setTimeout } from 'node:timers/promises';
import { expect } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { eventLog, put } from './cluster.ts';
import type { Host } from './host.ts';
import { forSubscriber, type Subscriber } from './receivers.ts';

export class Load {
  /** The ids of the services whose registration an agent has confirmed. Each must get an event. */
  readonly #confirmed: string[] = [];
  #isStopped = false;
  readonly #running: Promise<void>;

  /**
   * Registers about three services a second at these hosts in turn. Every tenth goes through the journal of
   * the agent.
   */
  constructor(hosts: readonly Host[]) {
    this.#running = this.#run(hosts);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  /**
   * Stops, and resolves with the event log. Rejects unless each confirmed registration is in the log exactly
   * once, and all servers and the subscriber have the same events.
   */
  async stopAndVerify(servers: readonly Host[], subscriber: Subscriber): Promise<HealthEvent[]> {
    await this.stop();
    expect(this.#confirmed.length).toBeGreaterThan(30);
    let events: HealthEvent[] = [];
    const lost = async () => {
      events = await eventLog(servers[0]!);
      const withEvent = new Set(events.map(({ Service }) => Service));
      return this.#confirmed.filter((id) => !withEvent.has(id));
    };
    await expect.poll(lost, { message: 'registrations without an event' }).toEqual([]);
    expect(doubledIn(events)).toEqual([]);
    expect(events.map(({ Offset }) => Offset)).toEqual(events.map((_, at) => at + 1));
    for (const server of servers)
      await expect
        .poll(async () => (await eventLog(server, 'stale')).slice(0, events.length))
        .toEqual(events);
    // A subscriber gets an event again if its agent stops before the cursor is stored.
    const received = async () => new Map((await subscriber.events()).map((event) => [event.Offset, event]));
    await expect
      .poll(async () => [...(await received()).values()].slice(0, events.length))
      .toEqual(forSubscriber(events));
    return events;
  }

  async #run(hosts: readonly Host[]): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      const host = hosts[count % hosts.length]!;
      const service = { ID: `load-${count}` };
      const { exitCode } = await (count % 10 === 0
        ? put(host, '/v1/agent/service/register', { ...service, Name: 'of-agents' })
        : put(host, '/v1/catalog/register', {
            // Stay below `limits.node_max_services` in a long scenario.
            Node: `load-${Math.floor(count / 400)}`,
            Address: '192.0.2.1',
            Service: { ...service, Service: 'external' },
          }));
      // A request fails while the agent of its host restarts.
      if (exitCode === 0) this.#confirmed.push(service.ID);
      await setTimeout(300);
    }
  }
}

/**
 * Returns the events that repeat the previous event of their service. A service is registered again after its
 * agent has left.
 */
function doubledIn(events: readonly HealthEvent[]): HealthEvent[] {
  const lastKinds = new Map<string, string>();
  return events.filter(({ Service, Kind }) => {
    const isRepeated = Service.startsWith('load-') && lastKinds.get(Service) === Kind;
    lastKinds.set(Service, Kind);
    return isRepeated;
  });
}
