/** The real state machine and the real notify task in virtual time. There is no Raft: a command is applied at once. */
import { type NotifyConfig, notifyConfigOf } from '../../../proto/schema/notify/settings.ts';
import { type CommandBody, encodeCommand } from '../../../server/fsm/command.ts';
import { Fsm } from '../../../server/fsm/fsm.ts';
import { stateOf, viewState } from '../../../server/fsm/snapshot.ts';
import { expireProblems } from '../../../server/leader/expire-problems.ts';
import type { DeliveryResult, Notification } from '../../../server/notify/notification.ts';
import { type NotifyPorts, NotifyTask } from '../../../server/notify/notify-task.ts';
import { silent } from '../../server/fakes.ts';
import { membershipOf } from '../../server/fsm-harness.ts';
import { VirtualClock, wallStartMs } from '../machine/clock.ts';
import { AgentCommands, settingsOf, silenceCommand } from './commands.ts';
import { type History, type Message, type Step, subjectOf } from './history.ts';

export class SimLeader {
  /** The first arrival of each key. */
  readonly messages: Message[] = [];
  /** What was logged as an error. */
  readonly errors: string[] = [];
  readonly #history: History;
  readonly #clock = new VirtualClock();
  readonly #fsm = new Fsm({ logId: 'log-1', membership: membershipOf(['id-s1']) });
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
    this.#lead();
    await this.#clock.settleFor(endS * 1_000);
    this.#term.abort();
  }

  #take(step: Step): void {
    if (this.#term.signal.aborted) this.#waiting.push(step);
    else if ('node' in step) {
      const agent = this.#agents.get(step.node) ?? new AgentCommands(step.node);
      this.#agents.set(step.node, agent);
      const life = this.#fsm.state.catalog.node(step.node)?.life ?? 0;
      for (const body of agent.of(step, life, wallStartMs + step.atS * 1_000)) this.#commit(body);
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
    const data = encodeCommand({ wallMs, clusterMs: wallMs - wallStartMs, idempotencyKey: null, body });
    const { events, result } = this.#fsm.apply({
      index: this.#fsm.state.index + 1,
      term: 1,
      kind: 'command',
      data,
    });
    if (result?.error) this.errors.push(`${body.kind}: ${result.error.message}`);
    if (events.length > 0) for (const listener of this.#listeners) listener();
  }

  #receive(to: string, { key, incident, kind, severity, alerts }: Notification): DeliveryResult {
    const nowMs = this.#clock.nowMs();
    if (nowMs < this.#refusesUntilMs) return { kind: 'retry', reason: 'HTTP 503' };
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
