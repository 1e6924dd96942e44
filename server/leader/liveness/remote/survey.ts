/**
 * Asks all servers when they last heard some remote agents. The leader asks about a host only when the last
 * contact that it knows has become old, about three times a minute, so the pings of the agents cause no
 * messages between the servers.
 */
import { isExpected } from '../../../../proto/errors.ts';
import type { ServerId } from '../../../../proto/raft/raft.ts';
import type { ParamsOf } from '../../../../proto/rpc/rpc.ts';
import type { Timer } from '../../../../proto/runtime/host.ts';
import { afterRunning } from '../../../../proto/runtime/tasks/running-time.ts';
import { contactsPerCall, type RemoteContact } from '../../../../proto/schema/rpc/liveness.ts';
import type { LivenessContext } from '../context.ts';

export type Question = ParamsOf<'liveness.contacts'>['hosts'][number];

export interface SurveyListener {
  /** Gets every reply about a host, including those that arrive after the survey has ended. */
  onContact(server: string, question: Question, contact: RemoteContact): void;
  /** Called for each remote host, asked about or not, that has told a server that it leaves. */
  onLeaving(node: string): void;
}

/** How long a reply is still used. The agents of a slow server must not count as silent. */
const timeoutMs = 8_000;
/** How long the leader waits for the remaining servers after half of the voters have replied. */
const othersMs = 500;

export class Survey {
  readonly #context: LivenessContext;
  readonly #nowMs: () => number;
  readonly #startedMs: number;
  /** By server id: when the server last replied, and when it had started. */
  readonly #servers = new Map<ServerId, { repliedMs: number; startedMs: number }>();

  /** `nowMs` reads the clock on which `blindUntilMs` is returned. */
  constructor(context: LivenessContext, nowMs: () => number) {
    this.#context = context;
    this.#nowMs = nowMs;
    this.#startedMs = nowMs();
  }

  /**
   * `isEnough` says that at least half of the voters have replied, so that the others are no majority.
   * `blindUntilMs` is the latest time at which a server may have heard an agent without saying so in this
   * survey.
   */
  async ask(
    questions: readonly Question[],
    listener: SurveyListener,
  ): Promise<{ isEnough: boolean; blindUntilMs: number }> {
    const { clock, state, voters: currentVoters } = this.#context;
    const voters = currentVoters();
    const servers = new Set([...voters, ...state().servers.keys()]);
    for (const id of this.#servers.keys()) if (!servers.has(id)) this.#servers.delete(id);
    const replied = new Set<ServerId>();
    const isEnough = () => 2 * voters.filter((id) => replied.has(id)).length >= voters.length;
    let others: Timer | undefined;
    await new Promise<unknown>((resolve, reject) => {
      const asked = [...servers].map(async (id) => {
        if (await this.#askServer(id, questions, listener)) replied.add(id);
        if (isEnough()) others ??= afterRunning(clock, othersMs, () => resolve(null));
      });
      Promise.all(asked).then(resolve, reject);
    });
    others?.cancel();
    const blindMs = [...servers].map((id) => {
      const known = this.#servers.get(id);
      return (replied.has(id) ? known?.startedMs : known?.repliedMs) ?? this.#startedMs;
    });
    return { isEnough: isEnough(), blindUntilMs: Math.max(...blindMs) };
  }

  /**
   * Resolves with whether the server has replied to all questions. It is called even without questions, to
   * learn that it still runs.
   */
  async #askServer(id: ServerId, questions: readonly Question[], listener: SurveyListener): Promise<boolean> {
    try {
      for (let at = 0; at === 0 || at < questions.length; at += contactsPerCall) {
        const hosts = questions.slice(at, at + contactsPerCall);
        const { server, upMs, contacts, leaving } = await this.#context.contacts(id, { hosts }, timeoutMs);
        this.#servers.set(id, { repliedMs: this.#nowMs(), startedMs: this.#nowMs() - upMs });
        for (const [n, question] of hosts.entries()) listener.onContact(server, question, contacts[n] ?? {});
        for (const node of leaving) listener.onLeaving(node);
      }
      return true;
    } catch (error) {
      if (!isExpected(error)) throw error;
      return false;
    }
  }
}
