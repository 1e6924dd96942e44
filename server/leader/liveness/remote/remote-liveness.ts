/**
 * The leader's task that keeps the catalog right about which remote hosts are alive. Once a second, it asks
 * the servers about the hosts that are due (`survey.ts`), and writes what `rules.ts` concludes. `liveness.ts`
 * reaps remote hosts together with all other nodes.
 */
import { isExpected, messageOf } from '../../../../proto/errors.ts';
import { forEachSliced } from '../../../../proto/runtime/slices/lists.ts';
import { runSliced } from '../../../../proto/runtime/slices/scheduler.ts';
import { Notifier } from '../../../../proto/runtime/tasks/notifier.ts';
import { RunningClock } from '../../../../proto/runtime/tasks/running-time.ts';
import { every, idleWhile } from '../../../../proto/runtime/tasks/tasks.ts';
import { isRemoteHost, type NodeRow, type RemoteRow } from '../../../../proto/schema/catalog.ts';
import type { AgentIdentity } from '../../../../proto/schema/journal.ts';
import { isCordoned } from '../../../../proto/schema/kubernetes-nodes.ts';
import type { RemoteContact } from '../../../../proto/schema/rpc/liveness.ts';
import { reportTransitMs } from '../../../state/fsm/catalog/node-exits.ts';
import { identityRefusal } from '../../../state/fsm/catalog/nodes.ts';
import type { CommandBody } from '../../../state/fsm/command.ts';
import type { Presence } from '../../presence.ts';
import { admitName } from '../admit.ts';
import { identityOf, leaveCommand } from '../commands.ts';
import type { LivenessContext } from '../context.ts';
import { exitMs } from '../facts.ts';
import { wallMsOf } from '../observation.ts';
import { estimateSilence } from '../unseen-exits.ts';
import { type Failure, failureCommands, stopCommand } from './commands.ts';
import { LateReturns } from './late-returns.ts';
import { judge, type LinkView, recoveryCommands } from './links.ts';
import { doubtAfterMs, type RemoteTracker } from './remote-tracker.ts';
import { RemoteReturns } from './returns.ts';
import { isOverdue, isWorthSaving, leaveOf, siteWindowMs } from './rules.ts';
import { type Question, Survey } from './survey.ts';
import { RemoteTrackers } from './trackers.ts';

const tickMs = 1_000;
/** A longer time between two ticks is a pause of the leader, and does not count as time without contact. */
const pauseMsMin = 3_000;
/**
 * How often the servers are asked about a host that has failed or left. Usually the agent calls the leader
 * before that.
 */
const absentMs = 5_000;
/**
 * The time between two rounds while the servers are busy accepting agents. Asking about thousands of silent
 * hosts every second would take a quarter of the leader's time, and these hosts get more time anyway; see
 * `allowedMs`.
 */
const busyRoundMs = 4_000;
const compareMs = 60_000;
/** Maximum number of commands that wait for Raft, and of hosts in one command. */
const writesMax = 500;
/** How many hosts the servers ping to test their own link. */
const sampleSize = 20;

export class RemoteLiveness implements Presence {
  readonly #context: LivenessContext;
  readonly #signal: AbortSignal;
  readonly #running: RunningClock;
  readonly #trackers: RemoteTrackers;
  readonly #survey: Survey;
  readonly #returns: RemoteReturns;
  readonly #lateReturns = new LateReturns();
  /** The monotonic clock minus the running clock, which grows with each pause. */
  #pausedMs: number;
  /** When this leader was elected or last resumed after a pause, on the running clock. */
  #resumedMs = 0;
  /** When the last round had its replies, on the running clock. */
  #repliedMs = 0;

  /** Runs until `signal` aborts at the end of the term. */
  constructor(context: LivenessContext, signal: AbortSignal) {
    const { clock } = context;
    this.#context = context;
    this.#signal = signal;
    this.#running = new RunningClock(clock, pauseMsMin);
    this.#pausedMs = clock.nowMs();
    const newHost = new Notifier(clock);
    this.#trackers = new RemoteTrackers(
      context.state,
      () => this.#nowMs(),
      () => newHost.notify(),
    );
    const idle = idleWhile(() => this.#trackers.size === 0, newHost.subscribe);
    this.#survey = new Survey(context, () => this.#nowMs());
    this.#returns = new RemoteReturns(context, signal);
    // A round can take longer than `pauseMsMin`, so the running clock is read by a loop of its own.
    void every({ clock, signal, intervalMs: tickMs, idle }, () => void this.#nowMs());
    void every({ clock, signal, intervalMs: tickMs, idle }, () => this.#round());
    void every({ clock, signal, intervalMs: compareMs, firstMs: 0 }, () => this.compare());
  }

  /** Looks for remote hosts in the whole catalog, in time slices. Call this method after a restore. */
  compare(): Promise<void> {
    const { clock, state } = this.#context;
    return runSliced(
      clock,
      forEachSliced(state().catalog.names(), (node) => this.#trackers.update(node)),
    );
  }

  /**
   * Marks a node as alive because its agent has called with the right to this name and id. The row becomes
   * that of a remote host, or stops being one, as the enrollment says. Rejects like `RemoteReturns.write`.
   */
  async ensureNode(identity: AgentIdentity, accessorId = ''): Promise<void> {
    await admitName(this.#context, identity.node, accessorId);
    const state = this.#context.state();
    const row = state.catalog.node(identity.node);
    const isCurrent = isRemoteHost(row) && row.id === identity.nodeId && row.state === 'alive';
    // After a refusal, the caller's own command fails with the reason.
    if (!isCurrent && identityRefusal(state, { identity }) === null)
      await this.#returns.write(identity, row?.id === identity.nodeId ? this.#leftAgoMs(row) : Infinity);
    if (row?.failedWith === 'servers') this.#lateReturns.note(identity.node, this.#nowMs());
    this.#trackers.update(identity.node);
  }

  /** Every remote host has a rollcall agent, and fails if that agent is not heard. */
  isSeen(): boolean {
    return true;
  }

  async isRunning(row: NodeRow): Promise<boolean> {
    return this.#trackers.get(row.name)?.isInDoubt === false;
  }

  /**
   * For a remote host or a site: the time since the last known contact with it. 0 if it has no host that is
   * alive in the catalog.
   */
  heardAgoMs(row: NodeRow): number {
    const nowMs = this.#nowMs();
    const trackers = isRemoteHost(row) ? [this.#trackers.get(row.name)] : this.#trackers.alive(row.name);
    const agesMs = trackers.flatMap((tracker) =>
      tracker?.row.state === 'alive' ? tracker.heardAgoMs(nowMs) : [],
    );
    return agesMs.length === 0 ? 0 : agesMs.reduce((a, b) => Math.min(a, b));
  }

  #nowMs(): number {
    const nowMs = this.#running.nowMs();
    const pausedMs = this.#context.clock.nowMs() - nowMs;
    if (pausedMs - this.#pausedMs > tickMs) this.#resumedMs = nowMs;
    this.#pausedMs = pausedMs;
    return nowMs;
  }

  /** See `allowedMs`. */
  #busyWith(nowMs: number): number {
    return this.#lateReturns.areMany(nowMs) ? this.#trackers.size : 0;
  }

  /** Returns the last contact with a remote host before its agent started `startAgoMs` ago, if that is known. */
  contactBeforeWallMs(node: string, startAgoMs: number): number | undefined {
    const { clock } = this.#context;
    const startMs = clock.nowMs() - startAgoMs;
    const silence = this.#trackers.get(node)?.silence;
    if (!silence || silence.fromMs > startMs || silence.untilMs < startMs - reportTransitMs) return undefined;
    return clock.wallMs() - (clock.nowMs() - silence.fromMs);
  }

  async #round(): Promise<void> {
    if (this.#trackers.size === 0) return;
    const { clock } = this.#context;
    const askedMs = this.#nowMs();
    if (this.#lateReturns.areMany(askedMs) && askedMs - this.#repliedMs < busyRoundMs) return;
    const asked = this.#questions(askedMs);
    const replies = new Map<string, RemoteContact[]>();
    const witnesses = new Set<string>();
    const { isEnough, blindUntilMs } = await this.#survey.ask([...asked.values()], {
      onContact: (server, { node, nodeId }, contact) => {
        const tracker = this.#trackers.get(node);
        if (tracker?.row.id !== nodeId) return;
        const nowMs = this.#nowMs();
        const contactMs = nowMs - (contact.contactAgoMs ?? 0);
        const isLate =
          tracker.isInDoubt && tracker.silentMs(contactMs) >= tracker.row.remote.failedAfterMs / 2;
        tracker.noteReply(server, contact, nowMs, clock.nowMs());
        if (isLate && !tracker.isInDoubt) this.#lateReturns.note(node, nowMs);
        replies.getOrInsert(node, []).push(contact);
        witnesses.add(server);
      },
      onLeaving: (node) => this.#trackers.askSoon(node),
    });
    if (!isEnough || this.#signal.aborted) return;
    const nowMs = this.#nowMs();
    this.#repliedMs = nowMs;
    const busyWith = this.#busyWith(nowMs);
    const exits: CommandBody[] = [];
    const overdue: RemoteRow[] = [];
    const current = [...asked.keys()].filter(
      (tracker) => this.#trackers.update(tracker.row.name) === tracker,
    );
    for (const tracker of current) {
      const { row } = tracker;
      if (row.state !== 'alive') {
        this.#considerReturn(tracker, nowMs);
        continue;
      }
      tracker.noteAsked(nowMs, { serversMs: blindUntilMs, leaderMs: this.#resumedMs });
      tracker.askMs = nowMs + doubtAfterMs(row) - tracker.heardAgoMs(nowMs);
      const leave = leaveOf(row, replies.get(row.name) ?? []);
      tracker.forgetLeaveMs = leave?.isOver ? askedMs : null;
      if (leave?.isOver === false) {
        tracker.leftMs = nowMs - (leave.agoMs ?? Infinity);
        exits.push(stopCommand(row, leave.agoMs, nowMs, clock.wallMs()));
      } else if (
        tracker.isInDoubt &&
        isOverdue(row, tracker.silentMs(nowMs), nowMs - this.#resumedMs, busyWith)
      ) {
        if (row.remote.sleeps) exits.push(leaveCommand(row, 'leave'));
        // The host may have crashed, so it must be expected back even with `missing_after: never`.
        else if (isCordoned(row)) exits.push({ ...leaveCommand(row, 'leave'), isUnconfirmed: true });
        else overdue.push(row);
      }
    }
    await this.#write([...exits, ...this.#saveCommands(current, nowMs)]);
    // The reply of a slow server may have arrived meanwhile.
    const silent = overdue.filter(({ name }) => this.#trackers.get(name)?.isInDoubt);
    await this.#write(this.#linkCommands(silent, witnesses, blindUntilMs));
  }

  /**
   * Returns the hosts to ask about. The servers ping a host that has been silent for half of its time.
   * Shortly before the time is up, they also ping the other hosts of its site, whose answers show that the
   * link of the site works, and some hosts elsewhere, whose answers show that the link of the servers works.
   */
  #questions(nowMs: number): Map<RemoteTracker, Question> {
    const asked = new Map<RemoteTracker, Question>();
    const add = (tracker: RemoteTracker, ping: boolean) => {
      const { name: node, id: nodeId } = tracker.row;
      const forget =
        tracker.forgetLeaveMs === null ? {} : { forgetLeaveAgoMs: Math.ceil(nowMs - tracker.forgetLeaveMs) };
      asked.set(tracker, { node, nodeId, ping, ...forget });
    };
    const sites = new Set<string>();
    for (const tracker of this.#trackers.due()) {
      const { failedAfterMs, site, sleeps } = tracker.row.remote;
      const silentMs = tracker.isInDoubt ? tracker.silentMs(nowMs) : 0;
      add(tracker, silentMs >= failedAfterMs / 2);
      if (!sleeps && silentMs >= failedAfterMs - siteWindowMs(tracker.row)) sites.add(site);
    }
    if (sites.size > 0) for (const tracker of this.#trackers.sample(sampleSize)) add(tracker, true);
    sites.delete('');
    for (const site of sites) for (const tracker of this.#trackers.alive(site)) add(tracker, true);
    return asked;
  }

  #saveCommands(trackers: readonly RemoteTracker[], nowMs: number): CommandBody[] {
    const { remoteSilentMs } = this.#context.state();
    const hosts = trackers.flatMap((tracker) => {
      const { name: node, life, state } = tracker.row;
      const savedMs = remoteSilentMs.get(node) ?? 0;
      const silentMs = tracker.isInDoubt ? Math.floor(tracker.silentMs(nowMs)) : 0;
      const isChanged = silentMs < savedMs || isWorthSaving(tracker.row, silentMs, savedMs);
      return state === 'alive' && isChanged ? [{ node, life, silentMs }] : [];
    });
    return inBatches(hosts).map((batch) => ({ kind: 'node.silent', hosts: batch }));
  }

  /**
   * Returns the commands for the `overdue` hosts, and for the sites and other hosts that share a link with a
   * silent host.
   */
  #linkCommands(
    overdue: readonly RemoteRow[],
    witnesses: ReadonlySet<string>,
    blindUntilMs: number,
  ): CommandBody[] {
    const { clock, state, clusterMs } = this.#context;
    const nowMs = this.#nowMs();
    const view: LinkView = {
      state: state(),
      clusterMs: clusterMs(),
      leadingMs: nowMs - this.#resumedMs,
      blindAgoMs: nowMs - blindUntilMs,
      busyWith: this.#busyWith(nowMs),
      silentMs: (node) => this.#trackers.get(node)?.silentMs(nowMs) ?? Infinity,
      alive: (site) =>
        this.#trackers.alive(site).map((tracker) => ({
          row: tracker.row,
          heardAgoMs: tracker.heardAgoMs(nowMs),
          heardForMs: tracker.heardForMs,
          silentMs: tracker.isInDoubt ? tracker.silentMs(nowMs) : 0,
        })),
    };
    const recoveries = recoveryCommands(view);
    // A verdict needs the state after these commands, so it waits for the next round.
    if (recoveries.some(({ kind }) => kind === 'link.recovered')) return recoveries;
    const failures = judge(view, overdue).map((verdict): Failure => {
      const { contact = null, isLastContactKnown = false } = this.#trackers.get(verdict.row.name) ?? {};
      const wallMs = wallMsOf(clock.nowMs() - (contact?.atMs ?? 0), clock.wallMs());
      const estimate = contact === null ? estimateSilence(state(), verdict.row, clock.wallMs()) : undefined;
      return {
        ...verdict,
        contact: contact && { server: contact.server, wallMs },
        isLastContactKnown,
        estimate,
      };
    });
    return [...recoveries, ...failureCommands(failures, witnesses, writesMax)];
  }

  /**
   * An agent calls the leader when it connects. This method is for an agent that has kept its connection, or
   * cannot sync.
   */
  #considerReturn(tracker: RemoteTracker, nowMs: number): void {
    const { logger, state } = this.#context;
    const node = tracker.row.name;
    tracker.askMs = nowMs + absentMs;
    const stoppedAgoMs = this.#goneAgoMs(tracker.row) - (tracker.row.state === 'left' ? exitMs : 0);
    const isHeard = tracker.heardAgoMs(nowMs) < Math.min(doubtAfterMs(tracker.row), stoppedAgoMs);
    if (!isHeard || state().revokedNames.has(node)) return;
    this.ensureNode(identityOf(tracker.row)).catch((error: unknown) => {
      if (!isExpected(error)) throw error;
      logger.debug(`cannot write the return of node ${node}: ${messageOf(error)}`);
    });
  }

  #goneAgoMs({ name }: NodeRow): number {
    const { clock, state } = this.#context;
    return clock.wallMs() - (state().nodeExits.get(name)?.current?.goneWallMs ?? -Infinity);
  }

  #leftAgoMs(row: NodeRow): number {
    if (row.state !== 'left') return Infinity;
    const leftMs = this.#trackers.get(row.name)?.leftMs ?? null;
    return leftMs === null ? this.#goneAgoMs(row) : this.#nowMs() - leftMs;
  }

  /** Rejects if Raft refuses a command. The next round then decides again. */
  async #write(commands: readonly CommandBody[]): Promise<void> {
    for (const batch of inBatches(commands)) {
      if (!this.#signal.aborted) await Promise.all(batch.map((command) => this.#context.propose(command)));
    }
  }
}

function inBatches<Item>(items: readonly Item[]): Item[][] {
  return Array.from({ length: Math.ceil(items.length / writesMax) }, (_, n) =>
    items.slice(n * writesMax, (n + 1) * writesMax),
  );
}
