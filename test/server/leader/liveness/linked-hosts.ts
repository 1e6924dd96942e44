/**
 * Remote hosts with the leader's real verdicts, state machine and notifications, in virtual time. Only the
 * servers' contacts are fake.
 */

import { onTestFinished } from 'vitest';
import type { JournalRecord } from '../../../../proto/schema/journal.ts';
import type { NotifySettings } from '../../../../proto/schema/notify/settings.ts';
import type { RunReport } from '../../../../proto/schema/rpc/liveness.ts';
import { RemoteLiveness } from '../../../../server/leader/liveness/remote/remote-liveness.ts';
import { readAvailability } from '../../../../server/state/fsm/availability/read.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { checkOf, membershipOf } from '../../fsm-harness.ts';
import { CoreHarness } from '../../notify/decide/decider-harness.ts';
import { webhook } from '../../notify/receivers.ts';
import { contextOf } from './fixtures.ts';
import { enrollRemote, remoteIdentityOf } from './remote-fixtures.ts';

interface HostOptions {
  readonly failedAfterMs?: number;
  readonly sleeps?: boolean;
  readonly meta?: Record<string, string>;
}

export class LinkedHosts extends CoreHarness {
  readonly #clock = new VirtualClock();
  readonly #options = new Map<string, HostOptions>();
  /** When each silent agent was last heard, and whether its host has lost power. */
  readonly #silent = new Map<string, { atMs: number; isOff: boolean }>();
  readonly #reports = new Map<string, RunReport>();
  #followerStartedMs = -1e9;
  #term = new AbortController();
  #leader!: RemoteLiveness;

  constructor(settings: NotifySettings = { receivers: [webhook('ops')] }) {
    super(settings);
    this.fsm.commitMembership(membershipOf(['s1', 's2', 's3']));
    this.elect();
    onTestFinished(() => this.#term.abort());
  }

  get state() {
    return this.fsm.fsm.state;
  }

  elect(): void {
    this.#term.abort();
    this.#term = new AbortController();
    this.restart();
    const clock = this.#clock;
    const context = contextOf(clock, this.fsm);
    this.#leader = new RemoteLiveness(
      {
        ...context,
        clock: {
          nowMs: () => clock.nowMs(),
          wallMs: () => this.fsm.wallMs,
          after: (delayMs, run) => clock.after(delayMs, run),
        },
        clusterMs: () => this.fsm.clusterMs,
        propose: async (body) => this.write(body),
        runHistory: async (node) => this.#reports.get(node) ?? { recordedForMs: 1e9, gaps: [] },
        contacts: async (server, { hosts }) => ({
          server,
          upMs: clock.nowMs() - (server === 's3' ? this.#followerStartedMs : -1e9),
          leaving: [],
          contacts: hosts.map(({ node }) => ({
            contactAgoMs: clock.nowMs() - (this.#silent.get(node)?.atMs ?? clock.nowMs()),
          })),
        }),
      },
      this.#term.signal,
    );
  }

  restartFollower(): void {
    this.#followerStartedMs = this.#clock.nowMs();
  }

  /** Adds the hosts `SITE-1` and so on, or one host without a site if `hosts` is empty. */
  async add(site: string, ...hosts: HostOptions[]): Promise<string[]> {
    const names = hosts.length === 0 ? [site] : hosts.map((_, n) => `${site}-${n + 1}`);
    for (const [n, node] of names.entries()) {
      this.#options.set(node, hosts[n] ?? {});
      enrollRemote(this.fsm, node, hosts.length === 0 ? undefined : site);
      await this.#leader.ensureNode(this.#identityOf(node));
    }
    await this.run(1);
    return names;
  }

  #identityOf(node: string) {
    const options = this.#options.get(node)!;
    return { ...remoteIdentityOf(node, options), meta: options.meta ?? {} };
  }

  cutOff(...nodes: string[]): void {
    for (const node of nodes) this.#silent.set(node, { atMs: this.#clock.nowMs(), isOff: false });
  }

  powerOff(...nodes: string[]): void {
    for (const node of nodes) this.#silent.set(node, { atMs: this.#clock.nowMs(), isOff: true });
  }

  async connect(...nodes: string[]): Promise<void> {
    for (const node of nodes) {
      const { atMs, isOff } = this.#silent.get(node)!;
      const downtime = {
        state: 'failed',
        reason: 'host_crashed',
        kill: null,
        fromAgoMs: this.#clock.nowMs() - atMs,
        untilAgoMs: 0,
        ranForMs: 0,
        isStartKnown: true,
        hasBooted: true,
      } as const;
      this.#reports.set(node, { recordedForMs: 1e9, gaps: isOff ? [downtime] : [] });
      this.#silent.delete(node);
      await this.#leader.ensureNode(this.#identityOf(node));
    }
  }

  /** Sends one status of a check in a batch of its own. */
  report(node: string, id: string, status: 'passing' | 'critical', agoSeconds = 0): void {
    this.#deliver(node, {
      kind: 'check.put',
      check: checkOf(id, { status }),
      ...this.#next(node, agoSeconds),
    });
  }

  /** The agent reports that its journal has overflowed. */
  reportLoss(node: string): void {
    this.#deliver(node, { kind: 'lost', count: 7, sinceWallMs: this.fsm.wallMs, ...this.#next(node, 0) });
  }

  #next(node: string, agoSeconds: number) {
    const revision = this.state.catalog.node(node)!.revision + 1;
    return { revision, observedAtWallMs: this.fsm.wallMs - agoSeconds * 1_000 };
  }

  #deliver(node: string, record: JournalRecord): void {
    this.write({
      kind: 'journal',
      identity: this.#identityOf(node),
      journalId: node,
      records: [record],
    });
    this.settle();
  }

  async run(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      this.pass(1_000);
      await this.#clock.settleFor(1_000);
      this.settle();
    }
  }

  /** What was sent since the last call, as `receiver kind nodes`. */
  told(): string[] {
    return this.sent
      .splice(0)
      .map(({ receiver, kind, alerts }) =>
        [receiver, kind, ...alerts.map(({ node, check }) => (check ? `${node}/${check}` : node))].join(' '),
      );
  }

  lastText(): string {
    return this.render(this.sent.at(-1)!).text;
  }

  states(...nodes: string[]): Array<string | undefined> {
    return nodes.map((node) => this.state.catalog.node(node)?.state);
  }

  uptime(name: string) {
    const { wallMs, clusterMs } = this.fsm;
    const query = { kind: 'node', name, sinceWallMs: 0, dayStartsWallMs: [] } as const;
    const now = { wallMs, clusterMs, leaderlessSinceWallMs: null };
    return readAvailability(this.state, query, now).figures;
  }
}
