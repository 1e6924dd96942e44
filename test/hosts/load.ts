/** Keeps a cluster busy with changes that page nobody, and remembers those that were confirmed. */
import { setTimeout } from 'node:timers/promises';
import { put } from './cluster.ts';
import type { Host } from './host.ts';

export class Load {
  /** The ids of the services whose registration an agent has confirmed. Each must get an event. */
  readonly confirmed: string[] = [];
  #isStopped = false;
  readonly #running: Promise<void>;

  /** Registers about three services a second at these hosts in turn. Every tenth goes through the journal of the agent. */
  constructor(hosts: readonly Host[]) {
    this.#running = this.#run(hosts);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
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
      if (exitCode === 0) this.confirmed.push(service.ID);
      await setTimeout(300);
    }
  }
}
