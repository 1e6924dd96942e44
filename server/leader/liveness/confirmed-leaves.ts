/**
 * Lets every server keep proof for the next leader that an enrolled agent has left, because any member can
 * forge a leave in gossip. A client agent tells the server to which it is connected. In addition, each server
 * that hears of a leave pings the agent, which runs for one more second. Each server also notes when agents
 * have started, which disproves the older confirmation of a server that was cut off.
 *
 * The server may restart before there is a leader, so each answer is saved as the name of an empty file,
 * which needs no free space. Disk errors are ignored: the answer is then only known until the restart.
 */
import { isExpected } from '../../../proto/errors.ts';
import type { Disk } from '../../../proto/runtime/host.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { isRemoteHost, type NodeRow } from '../../../proto/schema/catalog.ts';
import { isEnrolledAgent, isEnrolledHost, verifiedAddress } from '../../state/catalog/verified-address.ts';
import { sharedLimits } from '../../state/fsm/shared-limits.ts';
import type { LivenessContext } from './context.ts';

interface Ports extends Pick<LivenessContext, 'clock' | 'gossip' | 'state'> {
  readonly disk: Disk;
  readonly folder: string;
  hasLeader(): boolean;
}

/**
 * With more confirmed leaves, or more starts, the oldest is dropped. All enrolled hosts may stop at the same
 * time.
 */
const leavesMax = sharedLimits.enrolled_nodes.max;
/**
 * Maximum number of pings in progress. A leader needs the rest of gossip's limit for direct pings to verify
 * failures.
 */
const pingsMax = { withLeader: 15, withoutLeader: 200 };
const recheckMs = 5_000;

export class ConfirmedLeaves {
  readonly #ports: Ports;
  /** By node id, oldest first: the `life` of the node's row when its agent answered that it leaves. */
  readonly #lives = new Map<string, number>();
  /**
   * By node id: the monotonic time of the latest answer. Answers that were loaded from disk have no entry.
   */
  readonly #answeredMs = new Map<string, number>();
  /** By node id, least recently reported first: the monotonic time at which the agent's process started. */
  readonly #startedMs = new Map<string, number>();
  /** Node ids. */
  readonly #queued = new Set<string>();
  readonly #pinging = new Set<string>();
  /** Disk operations run one after the other, so that a removal cannot overtake the creation of its file. */
  #lastWrite: Promise<unknown> = Promise.resolve();

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Follows gossip until gossip stops, and drops outdated answers until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, disk, folder, gossip } = this.#ports;
    gossip.onChange(({ member: { name, state } }) => {
      const row = this.#ports.state().catalog.node(name);
      if (row === undefined || (state !== 'left' && !this.has(name))) return;
      this.#queued.add(row.id);
      this.#startQueued();
    });
    for (const name of await disk.list(folder).catch(() => [])) {
      const match = /^confirmed-leave\.([\w-]+)\.(\d+)$/.exec(name);
      if (match !== null) this.#add(Buffer.from(match[1]!, 'base64url').toString(), Number(match[2]));
    }
    await every({ clock, signal, intervalMs: recheckMs, firstMs: 0 }, () => this.#dropOutdated(signal));
  }

  /** Notes that an agent leaves. The caller has verified that the agent itself says so. */
  confirm(node: string, nodeId: string): void {
    const row = this.#ports.state().catalog.node(node);
    if (isEnrolledHost(row) && row.id === nodeId && row.state === 'alive') this.#addAnswer(row);
  }

  /**
   * The names of the remote hosts whose leave is confirmed and not logged yet. No gossip tells the leader
   * about these leaves.
   */
  ofRemoteHosts(): string[] {
    const { catalog } = this.#ports.state();
    return [...this.#lives].flatMap(([id, life]) => {
      const row = catalog.nodeById(id);
      return isRemoteHost(row) && row.life === life && row.state === 'alive' ? [row.name] : [];
    });
  }

  /** Notes that an agent started `agoMs` ago. The caller has verified that the agent itself says so. */
  noteStart(node: string, nodeId: string, agoMs: number): void {
    const { clock, state } = this.#ports;
    if (state().catalog.node(node)?.id !== nodeId) return;
    this.#startedMs.delete(nodeId);
    this.#startedMs.set(nodeId, clock.nowMs() - agoMs);
    if (this.#startedMs.size > leavesMax) this.#startedMs.delete(this.#startedMs.keys().next().value!);
  }

  /** The time since the agent's last start; undefined if the agent has not told this server. */
  startAgoMs(nodeId: string): number | undefined {
    const startedMs = this.#startedMs.get(nodeId);
    return startedMs === undefined ? undefined : this.#ports.clock.nowMs() - startedMs;
  }

  /** Whether the agent has told this server that it leaves, and has not returned since. */
  has(node: string): boolean {
    const row = this.#ports.state().catalog.node(node);
    return row !== undefined && this.#lives.get(row.id) === row.life;
  }

  /**
   * The age of the agent's confirmation. Null if the confirmation was loaded from disk, and undefined if
   * there is none.
   */
  agoMs(node: string): number | null | undefined {
    if (!this.has(node)) return undefined;
    const answeredMs = this.#answeredMs.get(this.#ports.state().catalog.node(node)!.id);
    return answeredMs === undefined ? null : this.#ports.clock.nowMs() - answeredMs;
  }

  /**
   * Drops the leaves that are logged, and those of agents that run again, so that a later crash does not
   * count as a shutdown.
   */
  async #dropOutdated(signal: AbortSignal): Promise<void> {
    for (const [id, life] of this.#lives) {
      const row = this.#ports.state().catalog.nodeById(id);
      // A server that has just started may not have applied its log yet.
      if (signal.aborted || row === undefined || row.life < life) continue;
      if (row.life > life || row.state !== 'alive') this.forget(id);
      else await this.#ping(row);
    }
  }

  #startQueued(): void {
    const { hasLeader, state } = this.#ports;
    for (const id of this.#queued) {
      if (this.#pinging.size >= pingsMax[hasLeader() ? 'withLeader' : 'withoutLeader']) return;
      if (this.#pinging.has(id)) continue;
      this.#queued.delete(id);
      this.#pinging.add(id);
      void this.#ping(state().catalog.nodeById(id)).then(() => {
        this.#pinging.delete(id);
        this.#startQueued();
      });
    }
  }

  async #ping(row: NodeRow | undefined): Promise<void> {
    if (!isEnrolledAgent(row) || row.state !== 'alive') return;
    // An answer that was sent just before the leave must not remove the confirmation that has overtaken it.
    const wasConfirmed = this.#lives.has(row.id);
    const result = await this.#ports.gossip.ping(row.name, verifiedAddress(row)).catch((error: unknown) => {
      if (!isExpected(error)) throw error;
    });
    if (result === 'left') this.#addAnswer(row);
    else if (wasConfirmed && (result === 'answered' || result === 'exiting')) this.forget(row.id);
  }

  #addAnswer({ id, life }: NodeRow): void {
    this.#add(id, life);
    this.#answeredMs.set(id, this.#ports.clock.nowMs());
  }

  #add(id: string, life: number): void {
    if (this.#lives.get(id) === life) return;
    this.forget(id);
    this.#lives.set(id, life);
    this.#write(id, life, async (path) => (await this.#ports.disk.open(path, { create: true })).close());
    const [oldest] = this.#lives.keys();
    if (this.#lives.size > leavesMax) this.forget(oldest!);
  }

  /** Drops the confirmation of the agent with this node id, if there is one. */
  forget(id: string): void {
    const life = this.#lives.get(id);
    if (life === undefined) return;
    this.#lives.delete(id);
    this.#answeredMs.delete(id);
    this.#write(id, life, (path) => this.#ports.disk.remove(path));
  }

  #write(id: string, life: number, operation: (path: string) => Promise<void>): void {
    const path = `${this.#ports.folder}/confirmed-leave.${Buffer.from(id).toString('base64url')}.${life}`;
    this.#lastWrite = this.#lastWrite.then(() => operation(path)).catch(() => {});
  }
}
