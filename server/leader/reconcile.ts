/**
 * Brings the catalog in line with gossip, as Consul's leader does. Gossip can be wrong for a moment, so a
 * failure is checked again before it is proposed, and the command has no effect if the node has rejoined
 * since. A new leader compares all nodes at once and then every minute, so changes during an election are not
 * lost.
 */
import { ExpectedError, isExpected, messageOf } from '../../proto/errors.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import type { AgentIdentity } from '../../proto/schema/journal.ts';
import type { MemberReport } from '../../proto/schema/member-report.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import { onAbort } from '../../proto/tasks.ts';
import type { CommandBody } from '../fsm/command.ts';
import type { State } from '../fsm/state.ts';
import { type GossipChange, type GossipMember, type GossipView, isUp } from '../gossip-view.ts';
import { FailureEvidence, type ReportedEvidence } from './failure-evidence.ts';
import { UnknownNodes } from './unknown-nodes.ts';

export interface ReconcilePorts {
  readonly gossip: GossipView;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly datacenter: string;
  /** Every member can announce any name, id and address. With access control, only the agent changes those of a node. Default: false. */
  readonly hasAccessControl?: boolean;
  /** Time of the cluster. */
  elapsedMs(): number;
  /** The current state on this server. */
  state(): Readonly<State>;
  /** Rejects with an `ExpectedError` when this server is no longer the leader. */
  propose(body: CommandBody): Promise<unknown>;
}

export interface ReconcileLimits {
  /** A failed or left node is reaped after this time. Default 72 h, as in Consul. */
  readonly reconnectTimeoutMs: number;
  /** Time between two full comparisons. Default 60,000. */
  readonly compareIntervalMs: number;
  /** A node that is alive in the catalog counts as failed when no member has known it for this time. Default 60,000. */
  readonly unknownMs: number;
  /** How long a failure waits for the evidence of other agents. Default 300. */
  readonly evidenceWaitMs: number;
}

/** Time until the next comparison after this server rejected a proposal. */
const retryMs = 2_000;

const defaults: ReconcileLimits = {
  reconnectTimeoutMs: 72 * 60 * 60 * 1000,
  compareIntervalMs: 60_000,
  unknownMs: 60_000,
  evidenceWaitMs: 300,
};

export class Reconcile {
  readonly #ports: ReconcilePorts;
  readonly #limits: ReconcileLimits;
  readonly #evidence: FailureEvidence;
  /** Nodes with a pending proposal. Each is checked again when the proposal has ended. */
  readonly #busy = new Map<string, Promise<void>>();
  readonly #unknown: UnknownNodes;
  /**
   * Members whose node id still belongs to a running node with another name. They are added when that node
   * has failed or left.
   */
  readonly #renamed = new Map<string, string>();
  #leading: { timer: Timer | null; readonly sinceMs: number; stop: () => void } | null = null;

  constructor(ports: ReconcilePorts, limits: Partial<ReconcileLimits> = {}) {
    this.#ports = ports;
    this.#limits = { ...defaults, ...limits };
    this.#evidence = new FailureEvidence(ports.clock);
    const { gossip, clock } = ports;
    const alive = () =>
      ports
        .state()
        .catalog.nodes()
        .filter((row) => row.state === 'alive' && !row.external);
    const onGone = (row: NodeRow, report: MemberReport | null) => this.#endUnknown(row, report);
    this.#unknown = new UnknownNodes({ gossip, clock, alive, onGone }, this.#limits.unknownMs);
  }

  /** Runs until `signal` aborts at the end of the term. */
  start(signal: AbortSignal): void {
    const { clock, gossip } = this.#ports;
    const stop = gossip.onChange((news) => this.#receiveNews(news));
    this.#leading = { timer: null, sinceMs: clock.wallMs(), stop };
    this.#compare();
    onAbort(signal, () => this.#stop());
  }

  #stop(): void {
    this.#leading?.timer?.cancel();
    this.#leading?.stop();
    this.#leading = null;
    this.#unknown.stop();
    this.#renamed.clear();
  }

  /** Evidence from another agent. It does not mark a node as failed; only this server's own gossip does. */
  receiveEvidence(report: ReportedEvidence): void {
    const wasAwaited = this.#evidence.receive(report);
    const row = this.#ports.state().catalog.node(report.node);
    const isLate = row?.state === 'failed' && row.id === report.nodeId && isAbout(row, report);
    if (wasAwaited || !isLate || this.#leading === null || this.#busy.has(report.node)) return;
    this.#evidence.forget(report.node);
    const { life } = row;
    this.#start(report.node, () =>
      this.#propose({ kind: 'node.evidence', v: 1, node: row.name, life, evidence: json(report.evidence) }),
    );
  }

  /** Called when an agent sends its journal: creates or updates its row first, if gossip reports the agent as alive. */
  async ensureNode(identity: AgentIdentity): Promise<void> {
    // Just after an election. The request is repeated, so that the events of checks follow the return of their node.
    if (this.#leading === null) throw new ExpectedError('NO_LEADER');
    const member = this.#ports.gossip.member(identity.node);
    if (member?.id !== identity.nodeId || !isUp(member)) return;
    const row = this.#ports.state().catalog.node(identity.node);
    if (row?.id === identity.nodeId && row.state === 'alive') return;
    // Gossip alone has started the replacement.
    if (row !== undefined && row.id !== identity.nodeId && !this.#ports.hasAccessControl) return;
    this.#consider(member, true);
    await this.#busy.get(identity.node);
  }

  #receiveNews({ member, evidence }: GossipChange): void {
    if (evidence !== null && evidence !== undefined) {
      const { name: node, id: nodeId, incarnation } = member;
      this.receiveEvidence({ node, nodeId, incarnation, evidence: evidence });
    }
    this.#consider(member);
  }

  #compare(): void {
    const { gossip } = this.#ports;
    if (this.#leading === null) return;
    this.#compareIn(this.#limits.compareIntervalMs);
    const { catalog } = this.#ports.state();
    const known = new Set<string>();
    for (const member of gossip.members()) {
      known.add(member.name);
      this.#consider(member);
    }
    for (const row of catalog.nodes()) {
      if (!known.has(row.name) && !row.external && !this.#busy.has(row.name)) this.#considerReap(row);
    }
    this.#unknown.start();
  }

  #compareIn(delayMs: number): void {
    if (this.#leading === null) return;
    this.#leading.timer?.cancel();
    this.#leading.timer = this.#ports.clock.after(delayMs, () => this.#compare());
  }

  /** `isVerified`: an agent with the rights to this name and this id has stated them. */
  #consider(member: GossipMember, isVerified = !this.#ports.hasAccessControl): void {
    if (this.#leading === null || this.#busy.has(member.name) || member.id === '') return;
    const row = this.#ports.state().catalog.node(member.name);
    const former = this.#ports.state().catalog.nodeById(member.id);
    const takesOver = row === undefined ? former !== undefined : row.external || row.id !== member.id;
    if (takesOver && !isVerified && isUp(member)) {
      if (row?.state === 'alive' && !row.external && member.copyOf !== row.id)
        this.#start(row.name, () => this.#proposeNameLost(member, row));
      return;
    }
    if (row === undefined || row.external) {
      if (!isUp(member)) return;
      if (former?.state === 'alive' && !former.external) this.#renamed.set(member.id, member.name);
      else this.#start(member.name, () => this.#enter(member, row));
      return;
    }
    if (isUp(member)) this.#considerThere(member, row);
    else if (member.state === 'failed' && row.state === 'alive') {
      this.#start(member.name, () => this.#fail(member, row));
    } else if (member.state === 'left' && row.state !== 'left') {
      this.#start(row.name, () => this.#leave(member, row));
    } else this.#considerReap(row);
  }

  #considerThere(member: GossipMember, row: NodeRow): void {
    if (row.id !== member.id && row.state === 'alive') {
      this.#start(row.name, () => this.#replace(member, row));
    } else if (row.state !== 'alive' && isReachable(member)) {
      // A leaving member is not added again: a stopping server can become leader once more after its node has left.
      this.#start(row.name, () => this.#rejoin(member, row));
    }
  }

  /** The node failed or left before this server knew the members. */
  #endUnknown(row: NodeRow, report: MemberReport | null): void {
    if (this.#busy.has(row.name)) return;
    const { gossip, clock } = this.#ports;
    const { name: node, life } = row;
    this.#start(node, async () => {
      if (gossip.member(node) !== undefined) return;
      if (report?.state === 'left') {
        const observedMs = Math.round(Math.max(0, clock.wallMs() - report.agoMs));
        await this.#propose({ kind: 'node.left', v: 1, node, life, cause: 'leave', observedMs });
      } else if (report !== null) {
        const evidence = { Reason: `reported as failed by ${report.from}` };
        await this.#proposeFailed(row, evidence, Math.max(0, clock.wallMs() - report.agoMs));
      } else await this.#proposeFailed(row, { Reason: 'no gossip member knows this node' });
    });
  }

  #considerReap(row: NodeRow): void {
    const state = this.#ports.state();
    const ending = state.nodeExits.get(row.name);
    if (row.state === 'alive' || ending?.life !== row.life || state.servers.has(row.id)) return;
    // Most of the nodes that failed in an outage return after it.
    if (
      state.outages.size > 0 ||
      this.#ports.elapsedMs() - ending.elapsedMs < this.#limits.reconnectTimeoutMs
    )
      return;
    this.#start(row.name, () => this.#propose({ kind: 'node.reap', v: 1, node: row.name, life: row.life }));
  }

  async #enter(member: GossipMember, row: NodeRow | undefined): Promise<void> {
    this.#evidence.forget(member.name);
    const isKnown = row !== undefined && row.id === member.id && !row.external;
    const announced = { address: member.host, datacenter: member.datacenter || this.#ports.datacenter };
    const { address, datacenter } = isKnown && this.#ports.hasAccessControl ? row : announced;
    const identity: AgentIdentity = {
      node: member.name,
      nodeId: member.id,
      address,
      datacenter,
      // Only the agent knows these fields, so they keep their last values.
      taggedAddresses: (isKnown ? row.taggedAddresses : null) ?? { lan: member.host, wan: member.host },
      meta: (isKnown ? row.meta : null) ?? {},
    };
    await this.#propose({ kind: 'node.alive', v: 1, identity, incarnation: member.incarnation });
  }

  /** The name now belongs to another node id, so the previous node has failed, unless its agent has given up a copied id. */
  async #replace(member: GossipMember, row: NodeRow): Promise<void> {
    if (member.copyOf === row.id) {
      await this.#propose({ kind: 'catalog.deregister', v: 1, node: row.name, serviceId: '', checkId: '' });
    } else await this.#proposeNameLost(member, row);
    await this.#enter(member, undefined);
  }

  #proposeNameLost(member: GossipMember, row: NodeRow): Promise<void> {
    return this.#proposeFailed(row, { Reason: `node id ${member.id} took the name over` });
  }

  /** This server's gossip may have missed an exit that an earlier leader saw. Then other members are asked first. */
  async #rejoin(member: GossipMember, row: NodeRow): Promise<void> {
    const { gossip, state } = this.#ports;
    const [exitMs = 0] = state().nodeExits.get(row.name)?.endedMs ?? [];
    if (member.id === row.id && member.sinceMs < Math.min(exitMs, this.#leading?.sinceMs ?? 0)) {
      const reports = await gossip.ask([row.name]);
      const own = gossip.member(row.name);
      if (own === undefined || !isReachable(own) || reports.some((report) => !isUp(report))) {
        this.#compareIn(retryMs);
        return;
      }
    }
    await this.#enter(member, row);
  }

  async #leave(member: GossipMember, row: NodeRow): Promise<void> {
    if (isBeforeJoin(member, row) && (await this.#hasReturned(row))) return;
    // A failed node cannot leave by itself: an operator removed it.
    const cause = row.state === 'failed' ? 'operator' : 'leave';
    const observed = cause === 'leave' ? this.#observedBeforeLeading(member, row) : {};
    await this.#propose({ kind: 'node.left', v: 1, node: row.name, life: row.life, cause, ...observed });
  }

  /** Asks other members. If the node is up, they are asked again until this server's own gossip agrees with them. */
  async #hasReturned({ name, id }: NodeRow): Promise<boolean> {
    const { gossip } = this.#ports;
    const views = [...(await gossip.ask([name])), gossip.member(name)];
    const hasReturned = views.some((view) => view?.id === id && isUp(view));
    if (hasReturned) this.#compareIn(retryMs);
    return hasReturned;
  }

  async #fail(failed: GossipMember, row: NodeRow): Promise<void> {
    if (isBeforeJoin(failed, row) && (await this.#hasReturned(row))) return;
    const report = await this.#evidence.wait(row.name, this.#limits.evidenceWaitMs, (it) => isAbout(row, it));
    // The node may have refuted the suspicion in the meantime. A node that our own gossip reports as alive is not marked as
    // failed.
    const member = this.#ports.gossip.member(row.name);
    if (member?.state !== 'failed') return;
    this.#evidence.forget(row.name);
    const { observedMs } = this.#observedBeforeLeading(member, row);
    const error = this.#ports.gossip.member(row.name)?.exitReason;
    await this.#proposeFailed(
      row,
      error === undefined ? (report?.evidence ?? null) : { reason: 'exit', error },
      observedMs,
    );
  }

  /** When the member failed or left, if that was before this server led: the event then has its own time. */
  #observedBeforeLeading(member: GossipMember, row: NodeRow): { readonly observedMs?: number } {
    const { sinceMs } = member;
    const isEarlier = this.#leading !== null && sinceMs < this.#leading.sinceMs;
    return isEarlier && !isBeforeJoin(member, row) ? { observedMs: Math.round(sinceMs) } : {};
  }

  #proposeFailed(row: NodeRow, evidence: unknown, observedMs?: number): Promise<void> {
    const { name: node, life } = row;
    const body = { kind: 'node.failed', v: 1, node, life, evidence: json(evidence) } as const;
    return this.#propose(observedMs === undefined ? body : { ...body, observedMs: Math.round(observedMs) });
  }

  #start(node: string, act: () => Promise<void>): void {
    const before = this.#ports.gossip.member(node);
    const id = this.#ports.state().catalog.node(node)?.id ?? '';
    const work = act().finally(() => {
      this.#busy.delete(node);
      const now = this.#ports.gossip.member(node);
      // Changes during the proposal were not handled. Without a change, a failed proposal waits for the next comparison.
      if (now !== undefined && (now.state !== before?.state || now.id !== before.id)) this.#consider(now);
      this.#considerRenamed(id);
    });
    this.#busy.set(node, work);
  }

  /** When a node has failed, left or taken a new id, its id is free for the member that uses it under another name. */
  #considerRenamed(id: string): void {
    const name = this.#renamed.get(id);
    if (name === undefined || this.#ports.state().catalog.nodeById(id)?.state === 'alive') return;
    this.#renamed.delete(id);
    const member = this.#ports.gossip.member(name);
    if (member !== undefined) this.#consider(member);
  }

  async #propose(body: CommandBody): Promise<void> {
    try {
      await this.#ports.propose(body);
    } catch (error) {
      if (!isExpected(error)) throw error;
      // The next comparison, on this server or on the next leader, finds the same difference. A leader that could not transfer
      // its leadership rejects proposals meanwhile and must not wait a whole interval.
      if (error.code === 'NOT_LEADER' || error.code === 'BUSY') this.#compareIn(retryMs);
      this.#ports.logger.debug(`cannot write a gossip change to the catalog: ${messageOf(error)}`, {
        command: body.kind,
      });
    }
  }
}

/**
 * A reaped member can rejoin with incarnation 1, so only evidence with a lower incarnation certainly belongs to an earlier
 * failure.
 */
function isAbout(row: NodeRow, report: ReportedEvidence): boolean {
  return row.id === report.nodeId && report.incarnation >= row.incarnation;
}

/** Whether this server's gossip may have missed the last return of the node, for example during a pause. An earlier leader saw it. */
function isBeforeJoin(member: GossipMember, row: NodeRow): boolean {
  return row.state === 'alive' && (member.id !== row.id || member.incarnation < row.incarnation);
}

type Json = Extract<CommandBody, { kind: 'node.failed' }>['evidence'];

/** The evidence was received over the network as plain data. */
function json(evidence: unknown): Json {
  return (evidence ?? null) as Json;
}
