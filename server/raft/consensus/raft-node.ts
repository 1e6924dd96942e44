/**
 * Runs the Raft core (etcd: `raftNode`): passes in messages, ticks, proposals and completed writes, and after
 * each input handles the core's batches in a fixed order: **send, write, send what waited for the write,
 * apply.**
 *
 * Several writes can be pending at once. Messages that depend on a write are sent when it is durable.
 */

import { ExpectedError, isExpected, messageOf } from '../../../proto/errors.ts';
import type { Entry, RaftMessage, ServerId } from '../../../proto/raft/raft.ts';
import type { IdempotencyKey } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { commandLevels, notFinalizedText } from '../../../proto/version.ts';
import type { EventLog } from '../../events/event-log.ts';
import { ClusterClock } from '../../state/fsm/cluster-clock.ts';
import type { Command, CommandBody, CommandResultOf } from '../../state/fsm/command.ts';
import { levelOf } from '../../state/fsm/command.ts';
import type { Applied, Fsm } from '../../state/fsm/fsm.ts';
import { RecurringSilences } from '../../state/fsm/silences/match.ts';
import type { IndexNotifier } from '../../state/reads/index-notifier.ts';
import { isQuorum } from '../core/quorum.ts';
import type { MembershipTarget, Raft } from '../core/raft.ts';
import type { RaftStatus, Ready, SoftState, Write } from '../core/ready.ts';
import type { RaftLogStore } from '../storage/raft-log-store.ts';
import { AppendCoalescer } from './append-coalescer.ts';
import { checkCommand } from './command-schemas.ts';
import type { LeaderMoment } from './last-leader.ts';
import { PendingWrites } from './pending-writes.ts';
import { ProposalQueue } from './proposal-queue.ts';
import { ReadBarrier } from './read-barrier.ts';
import type { Snapshotter } from './snapshotter.ts';
import { Ticker } from './ticker.ts';
import { WallClock } from './wall-clock.ts';

export interface RaftNodePorts {
  /** When this server last had a leader, as saved before it was started. */
  readonly saved?: LeaderMoment;
  /** Changes with each boot of the host. Default: unknown. */
  readonly bootId?: string | null;
  readonly id: ServerId;
  readonly clock: Clock;
  readonly raft: Raft;
  readonly storage: Pick<RaftLogStore, 'damage' | 'write'>;
  readonly fsm: Fsm;
  readonly events: Pick<EventLog, 'last' | 'onFault' | 'skip' | 'append' | 'trim'>;
  readonly snapshotter: Snapshotter;
  readonly indexNotifier: Pick<IndexNotifier, 'notify'>;
  send(to: ServerId, messages: readonly RaftMessage[]): void;
  /** Whether there is no connection to this server. Default: unknown, so elections wait for their timeout. */
  isDisconnected?(server: ServerId): boolean;
  /** Whether this server may start an election now; see `HistoryGuard.mayCampaign`. Default: always. */
  mayCampaign?(): boolean;
  /** Runs the function at the end of this turn of the event loop. */
  defer(run: () => void): void;
  /**
   * Returns why this command must not be appended, or null if it may be. By default every command is allowed.
   */
  refusalOf?(command: Command): ExpectedError | null;
  /**
   * Called once when this server cannot continue: its disk failed, a command needs a newer version, or an
   * entry threw.
   */
  onHalt(error: Error): void;
  /** Called for each applied entry, for metrics and tests. */
  onApplied?(entry: Entry, applied: Applied): void;
}

export interface RaftNodeLimits {
  /** Length of a tick in milliseconds. Default 100, which means an election timeout of 1 to 2 s. */
  readonly tickMs: number;
  /**
   * After applying this many entries, the server lets the event loop run before it applies more. Default
   * 1,000. Usually `applyMsMax` is reached first.
   */
  readonly appliedPerTurnMax: number;
  /**
   * Once this many commands are queued, they are appended to the Raft log at once instead of at the end of
   * the event loop's turn. Followers can then write them while this server reads further requests.
   * Default 128.
   */
  readonly earlyBatch: number;
}

const defaults: RaftNodeLimits = { tickMs: 100, appliedPerTurnMax: 1_000, earlyBatch: 128 };

/**
 * While this many disk writes are pending, queued commands are never appended early (see `earlyBatch`). The
 * disk is then the bottleneck, and more, smaller writes would not help.
 */
const pendingWritesMax = 16;

/**
 * After applying entries for this long, the server lets the event loop run before it applies more. The limit
 * is a time because entries differ: a change of one check takes 0.05 ms, and the failure of a host with ten
 * checks 0.5 ms. The limit is much longer than a time slice of a snapshot or of the notifications. With equal
 * slices, those tasks took most of the thread under load, and events were seconds late.
 */
const applyMsMax = 20;

/** The longest election timeout, in ticks. */
const electionTicksMax = 20;

/**
 * How much longer than the election timeout the servers of a large cluster wait for each other: 1 s with
 * 5,000 nodes, and 4 s from 20,000 on. The pauses of garbage collection grow with the catalog and the
 * connections, and reached 2 s with 16,000 hosts on a busy machine. A leader whose connection closes is
 * replaced without this wait.
 */
const grace = { msPerNode: 0.2, msMax: 4_000 };

/**
 * The kinds of commands that grant or revoke access. A follower checks each caller against its own state, so
 * it must learn of their commit at once, even if it has no readers.
 */
const accessCommands = /^(acl\.|enrollment\.|joinToken\.|node\.retire$)/;

/** What a leader proposes before it starts its tasks. */
const firstCommands: readonly string[] = ['indexes.skip', 'level.raise'];

export class RaftNode {
  readonly wallClock: WallClock;
  readonly #ports: RaftNodePorts;
  readonly #limits: RaftNodeLimits;
  readonly #proposals = new ProposalQueue();
  readonly #barriers = new ReadBarrier();
  readonly #listeners = new Set<(softState: SoftState) => void>();
  #softState: SoftState;
  readonly #writes = new PendingWrites();
  /** True until this server may start an election for the first time. */
  #isStarting = true;
  #draining = false;
  #drainAgain = false;
  #appendScheduled = false;
  /** Number of subscribers and blocking queries on this server; see `addReader`. */
  #readers = 0;
  readonly #ticker: Ticker;
  readonly #coalescer: AppendCoalescer;
  /** When this server last heard from a leader; initially the time at which it started. */
  #lastContactMs: number;
  /** Set while a snapshot is replacing the Raft log, during which the Raft core must not read the log. */
  #paused: { resolve: () => void; reject: (reason: ExpectedError) => void } | null = null;
  #halted: ExpectedError | null = null;
  readonly #clusterClock: ClusterClock;
  readonly #recurringSilences = new RecurringSilences();
  #lastLedWallMs: number;

  constructor(ports: RaftNodePorts, limits: Partial<RaftNodeLimits> = {}) {
    this.#lastLedWallMs = ports.fsm.state.events.wallMs;
    this.#ports = ports;
    this.#limits = { ...defaults, ...limits };
    const { role, term, leader } = ports.raft.status();
    this.#softState = { role, term, leader };
    this.#lastContactMs = ports.clock.nowMs();
    this.#clusterClock = new ClusterClock(
      ports.clock,
      Math.max(ports.fsm.state.clusterMs, ports.saved?.clusterMs ?? 0),
    );
    this.wallClock = new WallClock({
      id: ports.id,
      bootId: ports.bootId ?? null,
      savedOffset: ports.saved?.bootOffset ?? null,
      clock: ports.clock,
      clusterClock: this.#clusterClock,
      state: () => ports.fsm.state,
      leader: () => this.#softState.leader,
      voters: () => ports.raft.status().membership.voters,
    });
    this.#coalescer = new AppendCoalescer(ports.clock, (to, messages) => ports.send(to, messages));
    this.#ticker = new Ticker(ports.clock, this.#limits.tickMs, ({ isLate }) => {
      this.#input((raft) => {
        if (isLate) raft.expireLease();
        const mayCampaign = this.isLeader || (ports.mayCampaign?.() ?? true);
        raft.tick(mayCampaign, this.#graceTicks());
        if (!mayCampaign) return;
        if (this.#isStarting) this.#campaignIfSingleVoter(raft);
        const { leader } = this.#softState;
        if (leader !== null && ports.isDisconnected?.(leader)) raft.leaderDisconnected();
      });
      // A leader without peers needs ticks only to notice a stuck disk. `#handleReady` starts them again.
      if (this.#writes.count === 0 && ports.raft.isAlone) this.#ticker.stop();
    });
  }

  start(): void {
    const { events, snapshotter } = this.#ports;
    events.onFault = (error) => this.#halt(error);
    snapshotter.attach({
      pause: () => this.#pause(),
      installed: (meta) => {
        this.#paused = null;
        this.#clusterClock.learn(this.#ports.fsm.state.clusterMs);
        this.#lastLedWallMs = this.#ports.fsm.state.events.wallMs;
        this.#ports.indexNotifier.notify();
        this.#input((raft) => raft.snapshotInstalled(meta));
      },
      failed: () => this.#input((raft) => raft.snapshotFailed()),
      sent: (peer, ok) => this.#input((raft) => raft.snapshotSent(peer, ok)),
      halt: (error) => this.#halt(error),
    });
    this.#ticker.start();
    if (this.#ports.mayCampaign?.() ?? true) this.#input((raft) => this.#campaignIfSingleVoter(raft));
  }

  /** Stops all activity and rejects waiting requests with STOPPING. */
  stop(): void {
    this.#shutDown(new ExpectedError('STOPPING'));
  }

  get softState(): SoftState {
    return this.#softState;
  }

  /** Length of a tick in milliseconds. */
  get tickMs(): number {
    return this.#limits.tickMs;
  }

  get isLeader(): boolean {
    return this.#softState.role === 'leader';
  }

  /** Why this server has stopped; null while it runs. */
  get halted(): ExpectedError | null {
    return this.#halted;
  }

  /** Age of the cluster in milliseconds; see `cluster-clock.ts`. */
  get clusterMs(): number {
    return this.#clusterClock.ms;
  }

  /**
   * The time of the newest applied command of a leader that had logged its election, in Unix milliseconds; 0
   * if there is none. A new leader does not count before its `leader.elected`: it may die before it has
   * recorded the period without a leader, and then the next leader must record all of that period.
   */
  get lastLedWallMs(): number {
    return this.#lastLedWallMs;
  }

  /** Whether this server is the leader and the only voter. */
  get leadsAlone(): boolean {
    return this.isLeader && this.status().membership.voters.length === 1;
  }

  /**
   * Returns the present moment on the clocks of the cluster, or null while no leader has logged its election
   * or the leader is silent.
   */
  leaderMoment(): LeaderMoment | null {
    const { wallClock, clusterMs } = this;
    const { leader, term } = this.#softState;
    if (leader === null || term !== this.#ports.fsm.state.electedTerm) return null;
    if (this.#graceTicks() > 0 && !this.#ports.raft.isInContact) return null;
    return { wallMs: Math.round(wallClock.ms), clusterMs, bootOffset: wallClock.bootOffset() };
  }

  /**
   * Milliseconds since the last message from a leader, or since the start if there was none; 0 on the leader.
   */
  get lastContactMs(): number {
    return this.isLeader ? 0 : this.#ports.clock.nowMs() - this.#lastContactMs;
  }

  status(): RaftStatus {
    return this.#ports.raft.status();
  }

  /** Calls back when role, term or leader change. Returns a function that unsubscribes. */
  onSoftState(listener: (softState: SoftState) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Registers a subscriber or blocking query that waits for changes on this server. While a follower has such
   * a reader, the leader tells it of each commit without waiting for the next heartbeat. The leader learns of
   * the reader from the follower's next acknowledgement. Call the returned function once, when the reader has
   * ended.
   */
  addReader(): () => void {
    this.#readers += 1;
    return () => {
      this.#readers -= 1;
    };
  }

  /** Handles messages of another server. */
  receive(messages: readonly RaftMessage[]): void {
    for (const message of messages) {
      if (message.type === 'appendResponse')
        this.#coalescer.setHasReaders(message.from, message.hasReaders === true);
    }
    this.#input((raft) => {
      for (const message of messages) raft.step(message);
    });
    const { leader } = this.#softState;
    if (
      leader !== null &&
      messages.some((message) => message.from === leader && message.to === this.#ports.id)
    ) {
      this.#lastContactMs = this.#ports.clock.nowMs();
    }
  }

  /**
   * Proposes a command, and resolves with its result once this server has applied it. Rejects with the state
   * machine's error, or with BAD_REQUEST (see `checkCommand`), NOT_LEADER, BUSY (queue full, or the command
   * needs a finalized upgrade), TOO_LARGE, CANNOT_WRITE (not written) or OUTCOME_UNKNOWN.
   */
  propose<Body extends CommandBody>(
    body: Body,
    idempotencyKey: IdempotencyKey | null = null,
    bytesMax?: number,
    author?: Command['author'],
  ): Promise<CommandResultOf<Body['kind']>> {
    if (this.#halted !== null) return Promise.reject(this.#halted);
    if (!this.isLeader) return Promise.reject(this.#notLeader());
    const { level, silences } = this.#ports.fsm.state;
    // The leader is still applying an old log, or is about to migrate its state.
    if (level < commandLevels.previous && !firstCommands.includes(body.kind))
      return Promise.reject(new ExpectedError('NO_LEADER'));
    if (levelOf(body.kind) > Math.max(level, commandLevels.previous))
      return Promise.reject(new ExpectedError('BUSY', notFinalizedText(`the command "${body.kind}"`)));
    const checked = checkCommand(body);
    if (checked instanceof ExpectedError) return Promise.reject(checked);
    const wallMs = this.wallClock.ms + (checked.kind === 'clock.step' ? checked.stepMs : 0);
    const recurringSilences = this.#recurringSilences.at(silences, wallMs);
    const command = {
      body: checked,
      idempotencyKey,
      wallMs,
      clusterMs: this.#clusterClock.ms,
      clockSteps: this.#ports.fsm.state.clock.steps,
      ...(this.wallClock.isAfterBoot && { isAfterBoot: true }),
      ...(recurringSilences.length > 0 && { recurringSilences }),
      ...(author && { author }),
    };
    const refusal = this.#ports.refusalOf?.(command) ?? null;
    if (refusal !== null) return Promise.reject(refusal);
    if (accessCommands.test(body.kind)) this.#coalescer.announceCommits();
    const outcome = this.#proposals.add(command, level, bytesMax);
    const isLargeBatch = this.#proposals.queued >= this.#limits.earlyBatch;
    if (isLargeBatch && this.#writes.count < pendingWritesMax) this.#input(() => this.#appendAll());
    else this.#appendSoon();
    return outcome as Promise<CommandResultOf<Body['kind']>>;
  }

  /**
   * Resolves when this server may answer a read from its state: `default` uses the leader lease, `consistent`
   * a heartbeat round that starts now. Rejects with NOT_LEADER.
   */
  readBarrier(mode: 'default' | 'consistent'): Promise<void> {
    if (this.#halted !== null) return Promise.reject(this.#halted);
    if (!this.isLeader) return Promise.reject(this.#notLeader());
    return this.#barriers.wait((context) => {
      this.#input((raft) => {
        // After a pause of this process, a read can arrive before the overdue tick. Do not trust the lease
        // then, because there may be a new leader.
        if (this.#ticker.isLate) raft.expireLease();
        // Do not use the leader lease if this server's ticks are longer than the default. Followers measure
        // the lease in their own ticks. With a lower `raft_multiplier` their ticks are shorter, so they could
        // elect a new leader while this server still trusts its lease.
        const usesLease = mode === 'default' && this.#limits.tickMs <= defaults.tickMs;
        raft.read(context, usesLease ? 'lease' : 'index');
      });
    });
  }

  /**
   * Starts a membership change, and returns the Raft core's result. A change that has started is visible in
   * `status().membership`.
   */
  changeMembership(target: MembershipTarget): ReturnType<Raft['changeMembership']> {
    return this.#call((raft) => raft.changeMembership(target));
  }

  transferLeadership(to: ServerId): ReturnType<Raft['transferLeadership']> {
    // Raft refuses commands during a transfer, and their senders try again. But the `indexes.skip` of a new
    // leader must be the first command of its term even if the transfer fails, so a leader that has not
    // logged its election yet appends its queue first.
    if (this.#ports.fsm.state.electedTerm !== this.#softState.term) this.#input(() => this.#appendAll());
    return this.#call((raft) => raft.transferLeadership(to));
  }

  #graceTicks(): number {
    const { catalog, enrolledNodes } = this.#ports.fsm.state;
    // Enrolled hosts count before they have joined, because their first joins are a heavy load too.
    const graceMs = Math.min(grace.msMax, grace.msPerNode * Math.max(catalog.nodeCount, enrolledNodes.size));
    const ticks = Math.floor(graceMs / this.#limits.tickMs);
    // Followers whose connections have closed elect a new leader at once, so the old leader must not linger.
    return ticks > 0 && this.isLeader && !this.#isConnectedToMajority() ? 0 : ticks;
  }

  #isConnectedToMajority(): boolean {
    const { id, raft, isDisconnected } = this.#ports;
    return isQuorum(raft.status().membership, (voter) => voter === id || !isDisconnected?.(voter));
  }

  /**
   * Starts an election at once if this server is the only voter, instead of waiting for the election timeout.
   */
  #campaignIfSingleVoter(raft: Raft): void {
    this.#isStarting = false;
    const { membership, leader } = raft.status();
    const isAlone = leader === null && membership.outgoing === null && membership.voters.length === 1;
    if (!isAlone || membership.voters[0] !== this.#ports.id) return;
    for (let tick = 0; tick < electionTicksMax && raft.status().role === 'follower'; tick++) raft.tick();
  }

  /**
   * Calls the Raft core like `#input`, but returns the call's result. If this server has stopped, throws the
   * reason.
   */
  #call<T>(call: (raft: Raft) => T): T {
    if (this.#halted !== null) throw this.#halted;
    try {
      return call(this.#ports.raft);
    } catch (error) {
      this.#halt(error);
      throw error;
    } finally {
      this.#drain();
    }
  }

  #input(act: (raft: Raft) => void): void {
    if (this.#halted !== null || this.#paused !== null) return;
    try {
      act(this.#ports.raft);
    } catch (error) {
      this.#halt(error);
    }
    this.#drain();
  }

  /**
   * Handles all pending output of the Raft core. It is not reentrant: output caused while a batch is being
   * handled is processed after that batch.
   */
  #drain(): void {
    this.#drainAgain = true;
    if (this.#draining) return;
    this.#draining = true;
    try {
      while (this.#drainAgain && this.#halted === null) {
        this.#drainAgain = false;
        const ready = this.#ports.raft.ready();
        if (ready === null) continue;
        this.#drainAgain = true;
        this.#handleReady(ready);
      }
    } catch (error) {
      this.#halt(error);
    } finally {
      this.#draining = false;
    }
  }

  #handleReady(ready: Ready): void {
    if (ready.write !== null || ready.softState !== null) this.#ticker.start();
    if (ready.softState !== null) this.#updateSoftState(ready.softState);
    this.#send(ready.messages);
    if (ready.write !== null) this.#persist(ready.write, ready.messagesAfterWrite);
    else if (!this.#writes.hold(ready.messagesAfterWrite)) this.#send(ready.messagesAfterWrite);
    this.#apply(ready.committed);
    this.#barriers.answered(ready.reads, this.#ports.fsm.state.index, this.#softState.leader);
    if (ready.cancelFetch) this.#ports.snapshotter.cancelFetch();
    if (ready.fetchSnapshot !== null) this.#ports.snapshotter.fetch(ready.fetchSnapshot);
  }

  #persist(write: Write, messages: readonly RaftMessage[]): void {
    // Nothing can be written to a damaged log. The messages that wait for it are never sent.
    if (this.#ports.storage.damage !== null) return;
    this.#writes.begin(write.token, messages);
    this.#ports.storage
      .write([write], this.#ports.events.last)
      .then(() => this.#onStored(write.token))
      .catch((error: unknown) => this.#halt(error));
  }

  #onStored(token: number): void {
    if (this.#halted !== null) return;
    for (const messages of this.#writes.end(token, this.#softState.term)) this.#send(messages);
    this.#ports.raft.stored(token);
    if (this.#paused === null) this.#appendQueued();
    this.#drain();
    if (this.#writes.count === 0) this.#paused?.resolve();
  }

  #send(messages: readonly RaftMessage[]): void {
    if (messages.length === 0) return;
    const byPeer = new Map<ServerId, RaftMessage[]>();
    for (const each of messages) {
      const message =
        each.type === 'appendResponse' && this.#readers > 0 ? { ...each, hasReaders: true } : each;
      const batch = byPeer.get(message.to);
      if (batch === undefined) byPeer.set(message.to, [message]);
      else batch.push(message);
    }
    for (const [peer, batch] of byPeer) this.#coalescer.send(peer, batch);
  }

  /** Applies a batch of committed entries, over several turns of the event loop if that takes long. */
  #apply(batch: readonly Entry[]): void {
    if (batch.length === 0) return;
    const { clock, fsm, raft } = this.#ports;
    const endMs = clock.nowMs() + applyMsMax;
    const applied: Applied[] = [];
    const isLate = () => clock.nowMs() >= endMs;
    let isTurnOver = false;
    while (applied.length < batch.length && !isTurnOver) {
      const entry = batch[applied.length]!;
      isTurnOver = !fsm.prepare(entry, isLate);
      if (isTurnOver) break;
      const result = fsm.apply(entry);
      if (entry.term === fsm.state.electedTerm) this.#lastLedWallMs = fsm.state.events.wallMs;
      this.#ports.onApplied?.(entry, result);
      isTurnOver = applied.push(result) >= this.#limits.appliedPerTurnMax || isLate();
    }
    const { index } = fsm.state;
    this.#announce(batch.slice(0, applied.length), applied);
    if (!isTurnOver) {
      raft.applied(index);
      return;
    }
    // The Raft core passes on no further entries until it is told that the whole batch is applied.
    const resume = () => {
      raft.applied(index);
      // A snapshot of the leader may have replaced the state in the meantime. It includes the rest of the
      // batch.
      if (fsm.state.index === index) this.#apply(batch.slice(applied.length));
    };
    this.#ports.defer(() => this.#input(resume));
  }

  /**
   * Passes the results of applied entries to the event log, to blocking queries and to the callers that wait
   * for them.
   */
  #announce(committed: readonly Entry[], applied: readonly Applied[]): void {
    const { fsm, events, snapshotter } = this.#ports;
    this.#clusterClock.learn(fsm.state.clusterMs);
    if (this.isLeader && fsm.state.electedTerm === this.#softState.term) this.wallClock.lead();
    // Publish the events before answering API clients, so that a client always finds the event of its own
    // change.
    this.#publish(applied);
    this.#ports.indexNotifier.notify();
    const firstKept = applied.findLast((each) => each.trimmedTo !== null)?.trimmedTo;
    if (firstKept != null) events.trim(firstKept).catch((error: unknown) => this.#halt(error));
    for (const [i, entry] of committed.entries()) {
      const { result, events: caused } = applied[i]!;
      this.#proposals.applied(entry, result && { ...result, eventCount: caused.length });
    }
    this.#barriers.applied(fsm.state.index);
    snapshotter.applied(committed, applied);
  }

  #publish(applied: readonly Applied[]): void {
    const { events } = this.#ports;
    let batch: HealthEvent[] = [];
    const flush = () => {
      if (batch.length > 0) events.append(batch);
      batch = [];
    };
    for (const each of applied) {
      if (each.gap !== null) {
        flush();
        events.skip(each.gap);
      }
      batch.push(...each.events);
    }
    flush();
  }

  #updateSoftState(softState: SoftState): void {
    const before = this.#softState;
    this.#softState = softState;
    this.#coalescer.drop();
    if (before.role === 'leader' && (softState.role !== 'leader' || softState.term !== before.term)) {
      this.#proposals.leadershipLost(softState.leader);
    }
    const nowMs = this.#ports.clock.nowMs();
    // Backdate the last contact by the longest election timeout. A leader without a quorum takes up to that
    // long to step down, and a newer leader may have existed in that time.
    if (before.role === 'leader')
      this.#lastContactMs = nowMs - (electionTicksMax + this.#graceTicks()) * this.#limits.tickMs;
    if (softState.leader !== null) this.#lastContactMs = nowMs;
    for (const listener of this.#listeners) listener(softState);
  }

  /**
   * Schedules the queued proposals to be appended at the end of this turn of the event loop. While a disk
   * write is pending, they wait for it to finish instead.
   */
  #appendSoon(): void {
    if (this.#appendScheduled || this.#writes.count > 0) return;
    this.#appendScheduled = true;
    this.#ports.defer(() => {
      this.#appendScheduled = false;
      this.#input(() => this.#appendQueued());
    });
  }

  #appendQueued(): void {
    if (this.#writes.count === 0) this.#appendAll();
  }

  #appendAll(): void {
    this.#proposals.append((data) => this.#ports.raft.propose(data));
  }

  /**
   * Makes the node ignore messages and ticks from now on. Resolves when no write is pending; rejects if this
   * server stops.
   */
  #pause(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#paused = { resolve, reject };
      if (this.#halted !== null) reject(this.#halted);
      else if (this.#writes.count === 0) resolve();
    });
  }

  #notLeader(): ExpectedError {
    return new ExpectedError('NOT_LEADER', undefined, { data: { leader: this.#softState.leader } });
  }

  #halt(error: unknown): void {
    if (this.#halted !== null) return;
    const reason = isExpected(error)
      ? error
      : new ExpectedError('STOPPING', `this server has stopped: ${messageOf(error)}`, { cause: error });
    this.#shutDown(reason);
    this.#ports.onHalt(error instanceof Error ? error : reason);
  }

  #shutDown(reason: ExpectedError): void {
    if (this.#halted !== null) return;
    this.#halted = reason;
    this.#ticker.stop();
    this.#coalescer.drop();
    this.#proposals.stop(reason);
    this.#barriers.stop(reason);
    this.#paused?.reject(reason);
    const { term } = this.#softState;
    if (this.#softState.role === 'follower' && this.#softState.leader === null) return;
    this.#updateSoftState({ role: 'follower', term, leader: null });
  }
}
