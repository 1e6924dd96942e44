/**
 * The real state machine and the real notify task in virtual time. There is no Raft: a command is applied at
 * once.
 */

import { encode } from '../../../proto/encoding/codec.ts';
import { Notifier } from '../../../proto/runtime/tasks/notifier.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { type NotifyConfig, notifyConfigOf } from '../../../proto/schema/notify/settings.ts';
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import { expireProblems } from '../../../server/leader/expire-problems.ts';
import { NotifyTask } from '../../../server/notify/leader-task.ts';
import type { DeliveryResult, Notification, NotifyPorts } from '../../../server/notify/notification.ts';
import { holdingRootOf, plannedOfFailure } from '../../../server/state/fsm/causes/held-back.ts';
import { type CommandBody, encodeCommand } from '../../../server/state/fsm/command.ts';
import type { StateRecord } from '../../../server/state/fsm/core-state.ts';
import { Fsm } from '../../../server/state/fsm/fsm.ts';
import { isRestored } from '../../../server/state/fsm/restore-snapshot.ts';
import { namedOf } from '../../../server/state/fsm/silences/planned-suppression.ts';
import { stateOf, viewState } from '../../../server/state/fsm/snapshot.ts';
import { silent } from '../../server/fakes.ts';
import { membershipOf } from '../../server/fsm-harness.ts';
import { ProblemSubscriber } from '../checkers/problem-events.ts';
import { VirtualClock, wallStartMs } from '../machine/clock.ts';
import { AgentCommands, settingsOf, silenceCommand } from './commands.ts';
import { type History, type Message, type Step, subjectOf } from './history.ts';
import { messageOf, webhook } from './script.ts';

class SteppedClock extends VirtualClock {
  steppedMs = 0;

  override wallMs(): number {
    return super.wallMs() + this.steppedMs;
  }
}

export class SimLeader {
  /** The first arrival of each key. */
  readonly messages: Message[] = [];
  /** What was logged as an error. */
  readonly errors: string[] = [];
  /** What the subscribers to `problem.*` found wrong. */
  readonly subscriberErrors: string[] = [];
  /**
   * The first one reads from the first event. The second one starts from the open problems at each election.
   */
  readonly #subscribers = [new ProblemSubscriber()];
  /** The state in the middle of the history, for `restore`. */
  #backup: readonly StateRecord[] = [];
  readonly #history: History;
  readonly #clock = new SteppedClock();
  readonly #fsm = new Fsm({ logId: 'log-1', membership: membershipOf(['id-s1']) });
  readonly #changes = new Notifier(this.#clock);
  readonly #listeners = new Set<() => void>();
  readonly #agents = new Map<string, AgentCommands>();
  readonly #keys = new Set<string>();
  /** Steps during an election. */
  readonly #waiting: Step[] = [];
  #config: NotifyConfig;
  #term = new AbortController();
  #task: NotifyTask | null = null;
  #refusesUntilMs = 0;

  constructor(history: History) {
    this.#history = history;
    this.#config = notifyConfigOf(settingsOf(history.configuration));
  }

  async run(): Promise<void> {
    const { steps, endS } = this.#history;
    for (const step of steps) this.#clock.after(step.atS * 1_000, () => this.#take(step));
    this.#clock.after((steps[Math.floor(steps.length / 2)]?.atS ?? 0) * 1_000, () => {
      this.#backup = structuredClone(viewState(this.#fsm.state).records);
    });
    this.#lead();
    this.#keepComparing();
    for (const { atS, days } of this.#history.clockSteps ?? [])
      this.#clock.after(atS * 1_000, () => this.#stepClock(days));
    await this.#clock.settleFor(endS * 1_000);
    await this.#restore();
  }

  /**
   * Restores the backup here, and then in a new cluster, which gets all of its problems from it. The model of
   * notifications knows no restores, and ignores the messages after the end of the history.
   */
  async #restore(): Promise<void> {
    const records = encode(this.#backup.filter(isRestored));
    for (const id of ['same cluster', 'new cluster']) {
      if (id === 'new cluster') {
        this.#term.abort();
        this.#fsm.replace(new Fsm({ logId: 'log-2', membership: membershipOf(['id-s1']) }).state);
        this.#subscribers.splice(0, Infinity, new ProblemSubscriber());
        this.#lead();
      }
      this.#commit({ kind: 'restore.begin', v: 1, id });
      this.#commit({ kind: 'restore.piece', v: 1, id, number: 1, records });
      this.#commit({ kind: 'restore.finish', v: 1, id, pieces: 1 });
      // No agent confirms the problems of the new cluster, so they are opened after 90 s.
      await this.#clock.settleFor(100_000);
      this.#report(this.#difference());
    }
    this.#term.abort();
  }

  #stepClock(days: number): void {
    const stepMs = days * 86_400_000;
    this.#clock.steppedMs += stepMs;
    this.#commit({ kind: 'clock.step', v: 1, stepMs });
  }

  #hear(event: HealthEvent): void {
    for (const subscriber of this.#subscribers) this.#report(subscriber.apply(event));
    // A subscriber to all alerts does not get the events that only add to `Affects`.
    if (event.Kind.startsWith('alert.') && event.From !== event.To)
      this.messages.push(messageOf(event, Math.floor(this.#clock.nowMs() / 1_000)));
  }

  #report(text: string): void {
    if (text !== '') this.subscriberErrors.push(`at ${this.#clock.nowMs() / 1_000} s: ${text}`);
  }

  /**
   * The leader needs up to a second to notice a change, so a difference is an error if it is still there
   * after 1.5 s.
   */
  #keepComparing(before = ''): void {
    if (this.#clock.nowMs() >= this.#history.endS * 1_000) return;
    const difference = this.#term.signal.aborted ? '' : this.#difference();
    if (difference === before) this.#report(difference);
    this.#clock.after(1_501, () => this.#keepComparing(difference));
  }

  #difference(): string {
    const wallMs = this.#clock.wallMs();
    const { state } = this.#fsm;
    // A problem that is paused keeps its last suppression, and that of a whole service follows from its
    // causes.
    const isSuppressed = (problem: Problem) =>
      problem.kind === 'service' || problem.paused === 'deregistered'
        ? null
        : (plannedOfFailure(state, namedOf(problem), wallMs) ?? holdingRootOf(state, problem, wallMs)) !==
          null;
    return (
      this.#subscribers
        .map((each) => each.difference(state, this.#clock.nowMs(), isSuppressed))
        .find(Boolean) ?? ''
    );
  }

  #take(step: Step): void {
    if (this.#term.signal.aborted) this.#waiting.push(step);
    else if ('node' in step) {
      const agent = this.#agents.get(step.node) ?? new AgentCommands(step.node);
      this.#agents.set(step.node, agent);
      const life = this.#fsm.state.catalog.node(step.node)?.life ?? 0;
      for (const body of agent.of(step, life, wallStartMs + this.#clock.steppedMs + step.atS * 1_000))
        this.#commit(body);
    } else if (step.kind === 'reload') {
      this.#config = notifyConfigOf(settingsOf(step.configuration));
      void this.#task?.reload();
    } else if (step.kind === 'silence')
      this.#commit(silenceCommand(`${step.atS}`, step.target, step.forS * 1_000));
    else if (step.kind === 'refuse') this.#refusesUntilMs = (step.atS + step.forS) * 1_000;
    else {
      this.#term.abort();
      // The next leader knows only what a snapshot has.
      this.#fsm.replace(stateOf(structuredClone(viewState(this.#fsm.state).records)));
      this.#subscribers[1] = new ProblemSubscriber([...this.#fsm.state.announced.values()]);
      this.#clock.after(step.forS * 1_000, () => this.#lead());
    }
  }

  #lead(): void {
    this.#term = new AbortController();
    const receivers: NotifyPorts = {
      config: () => this.#config,
      makeReceiver: async (config) => {
        const address = 'url' in config ? new URL(config.url!).hostname : '';
        return { name: config.name, send: async (notification) => this.#receive(address, notification) };
      },
      ping: async () => {},
    };
    this.#task = new NotifyTask(this.#context(), receivers);
    this.#task.start(this.#term.signal, receivers);
    void expireProblems(this.#context(), this.#term.signal);
    for (const step of this.#waiting.splice(0)) this.#take(step);
  }

  #context() {
    return {
      clock: this.#clock,
      random: { unit: () => 0.5 },
      logger: { ...silent, error: (text: string) => void this.errors.push(text) },
      state: () => this.#fsm.state,
      onChange: this.#changes.subscribe,
      clusterMs: () => Math.floor(this.#clock.nowMs()),
      propose: async (body: CommandBody) => this.#commit(body),
      events: {
        logId: 'log-1',
        onAppend: (listener: () => void) => {
          this.#listeners.add(listener);
          return () => void this.#listeners.delete(listener);
        },
      },
    };
  }

  #commit(body: CommandBody): void {
    const wallMs = this.#clock.wallMs();
    const data = encodeCommand({
      wallMs,
      clusterMs: wallMs - wallStartMs - this.#clock.steppedMs,
      idempotencyKey: null,
      body,
    });
    const { events, result } = this.#fsm.apply({
      index: this.#fsm.state.index + 1,
      term: 1,
      kind: 'command',
      data,
    });
    if (result?.error) this.errors.push(`${body.kind}: ${result.error.message}`);
    for (const event of events) this.#hear(event);
    this.#changes.notify();
    if (events.length > 0) for (const listener of this.#listeners) listener();
  }

  #receive(to: string, { key, incident, kind, severity, alerts }: Notification): DeliveryResult {
    const nowMs = this.#clock.nowMs();
    if (nowMs < this.#refusesUntilMs && to !== webhook) return { kind: 'retry', reason: 'HTTP 503' };
    const about = alerts.map(({ node, check, service, status, resolvedWallMs }) => ({
      subject: subjectOf(node, check || service),
      status,
      hasEnded: resolvedWallMs !== null,
    }));
    if (!this.#keys.has(key))
      this.messages.push({ atS: Math.floor(nowMs / 1_000), to, incident, kind, severity, alerts: about });
    this.#keys.add(key);
    return { kind: 'delivered', detail: 'HTTP 200' };
  }
}
