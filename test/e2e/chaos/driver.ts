/**
 * Changes the status of an agent's checks. Each change has a unique output, so that it can be found in the
 * event log. A change that the agent has acknowledged must be there, unless the agent was killed shortly
 * afterwards.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { TestAgent } from '../agents.ts';

/** A change may be lost if the agent was killed within this time. */
const unsettledMs = 5_000;

interface Change {
  readonly output: string;
  readonly takenMs: number;
}

/** Changes of one check between two restarts of the agent. */
export interface Episode {
  readonly check: string;
  readonly changes: Change[];
  /** Time at which the agent was killed; null if it was not. */
  killedMs: number | null;
}

export class CheckDriver {
  readonly agent: TestAgent;
  readonly episodes: Episode[] = [];
  readonly #checks: readonly string[];
  readonly #everyMs: number;
  #current: Episode[] = [];
  #serial = 0;
  #stopped = false;
  #down = false;
  #running: Promise<void>[] = [];

  constructor(agent: TestAgent, checks: number, everyMs: number) {
    this.agent = agent;
    this.#checks = Array.from({ length: checks }, (_, number) => `check-${number}`);
    this.#everyMs = everyMs;
  }

  async start(): Promise<void> {
    for (const Name of this.#checks) {
      const answer = await this.agent.fetch('PUT', '/v1/agent/check/register', {
        Name,
        TTL: '1h',
        Status: 'passing',
      });
      if (answer.status !== 200) throw new Error(answer.body);
    }
    this.#begin();
    this.#running = this.#checks.map((check) => this.#drive(check));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
  }

  /** Kills the agent and restarts it with its data directory. */
  async killAgent(downMs: number): Promise<void> {
    this.#down = true;
    await this.agent.process.kill();
    for (const episode of this.#current) episode.killedMs = performance.now();
    await pause(downMs);
    this.agent.restart();
    this.#begin();
    this.#down = false;
  }

  #begin(): void {
    this.#current = this.#checks.map((check) => ({ check, changes: [], killedMs: null }));
    this.episodes.push(...this.#current);
  }

  async #drive(check: string): Promise<void> {
    while (!this.#stopped) {
      await pause(this.#everyMs * (0.5 + Math.random()));
      const episode = this.#current.find((each) => each.check === check)!;
      if (this.#down) continue;
      const status = await this.#status(check);
      if (status === undefined) continue;
      const output = `#${this.agent.name}-${check}-${++this.#serial}`;
      const verb = status === 'passing' ? 'fail' : 'pass';
      const answer = await this.agent
        .fetch('PUT', `/v1/agent/check/${verb}/${check}?note=${encodeURIComponent(output)}`)
        .catch(() => undefined);
      // Without a response, the change may or may not be in the event log.
      if (answer?.status === 200) episode.changes.push({ output, takenMs: performance.now() });
    }
  }

  /** Current status in the agent, so that each update changes it. */
  async #status(check: string): Promise<string | undefined> {
    const checks = await this.agent.get<Record<string, { Status: string }>>('/v1/agent/checks');
    return checks?.[check]?.Status;
  }
}

/** Outputs of changes that are missing in the event log. */
export function findLostChanges(episodes: readonly Episode[], outputs: ReadonlySet<string>): string[] {
  return episodes.flatMap(({ changes, killedMs }) =>
    changes
      .filter(({ takenMs }) => killedMs === null || takenMs < killedMs - unsettledMs)
      .filter(({ output }) => !outputs.has(output))
      .map(({ output }) => output),
  );
}
