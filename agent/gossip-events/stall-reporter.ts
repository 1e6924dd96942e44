/**
 * An agent with a blocked main thread cannot report this to the servers; only its gossip thread can send an event. The agent of
 * the leader receives the event and writes a critical check for that node. When the main thread runs again, anti-entropy
 * replaces the check with the agent's own data.
 */
import { isExpected } from '../../proto/errors.ts';
import type { Logger } from '../../proto/logger.ts';
import type { Rpc } from '../../proto/rpc.ts';
import type { UserEvent } from '../gossip/membership.ts';
import { stalledCheckRow } from './gossip-messages.ts';
import { decodeStallEvent, type StallEvent } from './stall-event.ts';

export interface StallReporterPorts {
  readonly rpc: Rpc;
  readonly logger: Logger;
  /** Whether the server in this process is the leader. All agents receive the event, and one has to write. */
  isLeader(): boolean;
}

const writesMax = 64;

export class StallReporter {
  readonly #ports: StallReporterPorts;
  /** Nodes whose check is being written. */
  readonly #writing = new Set<string>();

  constructor(ports: StallReporterPorts) {
    this.#ports = ports;
  }

  receive(event: UserEvent): void {
    const stall = decodeStallEvent(event);
    if (stall?.kind !== 'stalled' || !this.#ports.isLeader()) return;
    if (this.#writing.has(stall.node) || this.#writing.size >= writesMax) return;
    this.#writing.add(stall.node);
    void this.#write(stall).finally(() => this.#writing.delete(stall.node));
  }

  async #write({ node, text }: StallEvent): Promise<void> {
    const { rpc, logger } = this.#ports;
    try {
      const query = { of: 'node', node } as const;
      const { rows } = await rpc.call('catalog.query', { query, mode: 'default', maxStaleMs: null });
      const [row] = rows.nodes;
      if (row === undefined || row.external || row.state !== 'alive') return;
      const { name, id, address, datacenter, taggedAddresses, meta } = row;
      const host = { name, id, address, datacenter, taggedAddresses, meta, skipUpdate: true };
      const check = { ...stalledCheckRow(text), node, serviceName: '', serviceTags: [] };
      await rpc.call('catalog.write', {
        body: { kind: 'catalog.register', v: 1, node: host, service: null, checks: [check] },
        idempotencyKey: null,
      });
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.debug(`cannot write the check for the blocked agent ${node}: ${error.message}`);
    }
  }
}
