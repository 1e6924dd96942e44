/**
 * Finds agents that are alive in gossip but do not sync with the servers: port 8300 is blocked, or their certificate or token is rejected.
 * Their checks would keep the last status for ever. The leader adds the check `_agent_sync` to such a node, and the next anti-entropy run
 * of the agent removes it, like every check that the agent does not have.
 */
import { isExpected, messageOf } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import { agentSync } from '../../proto/schema/constants.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { compareIntervalMs, scaleFactor } from '../../proto/sync-interval.ts';
import { every } from '../../proto/tasks.ts';
import type { CommandBody } from '../fsm/command.ts';
import type { State } from '../fsm/state.ts';
import type { GossipView } from '../gossip-view.ts';

export interface SyncWatchPorts {
  readonly gossip: GossipView;
  readonly clock: Clock;
  readonly logger: Logger;
  state(): Readonly<State>;
  propose(body: CommandBody): Promise<unknown>;
}

const tickMs = 10_000;
/** For the retries of an agent. */
const graceMs = 30_000;

export class SyncWatch {
  readonly #ports: SyncWatchPorts;
  /** Time until a node is reported, by name. It is counted in ticks, so that a pause of this server does not count. */
  #remainingMs = new Map<string, number>();

  constructor(ports: SyncWatchPorts) {
    this.#ports = ports;
  }

  start(signal: AbortSignal): void {
    this.#remainingMs.clear();
    void every({ clock: this.#ports.clock, signal, intervalMs: tickMs }, () => this.#tick());
  }

  /** The catalog has accepted changes of this agent, or has the same services and checks. */
  synced(node: string): void {
    this.#remainingMs.delete(node);
  }

  #tick(): void {
    const { gossip, state } = this.#ports;
    const { catalog } = state();
    const members = gossip.members();
    // An agent may know more members than this server, and then has a longer interval.
    const timeoutMs = 2 * compareIntervalMs * scaleFactor(2 * members.length) + graceMs;
    const before = this.#remainingMs;
    this.#remainingMs = new Map();
    for (const member of members) {
      const row = catalog.node(member.name);
      if (!member.isRollcall || !isReachable(member) || row?.state !== 'alive' || row.external) continue;
      const remainingMs = (before.get(row.name) ?? timeoutMs) - tickMs;
      this.#remainingMs.set(row.name, remainingMs);
      if (remainingMs < 0 && catalog.check(row.name, agentSync) === undefined) void this.#report(row);
    }
  }

  async #report({ name, id, address, datacenter, taggedAddresses, meta }: NodeRow): Promise<void> {
    const { logger, propose } = this.#ports;
    const output = `The agent of ${name} is alive but does not sync with the servers, so its checks may be out of date. Run \`rollcall doctor\` on that host.`;
    const check = {
      node: name,
      id: agentSync,
      name: 'Agent sync',
      type: 'sync',
      output,
      definition: {},
      serviceId: '',
      serviceName: '',
      serviceTags: [],
      notes:
        'Usual causes: the RPC port of the servers is blocked, or they reject the certificate or token of the agent.',
      // With `critical`, one expired token would remove the services of all agents from DNS.
      status: 'warning',
    };
    const node = { name, id, address, datacenter, taggedAddresses, meta, skipUpdate: true };
    try {
      await propose({ kind: 'catalog.register', v: 1, node, service: null, checks: [check] });
      logger.warn(`agent ${name} (${address}) is alive but does not sync with the servers`);
    } catch (error) {
      if (!isExpected(error)) throw error;
      logger.debug(`cannot add the check ${agentSync} to ${name}: ${messageOf(error)}`);
    }
  }
}
