/** The TTL checks of one agent, whose statuses change at random. */
import { parseCheckDefinition } from '../../../proto/schema/definitions.ts';
import { TransitionsChecker } from '../checkers/transitions.ts';
import type { VirtualProcess } from '../machine/process.ts';
import type { SeededRandom } from '../machine/random.ts';
import type { SystemHost } from '../system/host.ts';
import type { RaftCluster } from './cluster.ts';

const statuses = ['passing', 'warning', 'critical'] as const;
const checkIds = ['check-0', 'check-1', 'check-2'];
const definitions = checkIds.map((name) => {
  const parsed = parseCheckDefinition({ name, ttl: '24h', status: 'passing', start_period: '0s' });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.definition;
});

export class ChangingChecks {
  readonly agent: SystemHost;
  readonly transitions: TransitionsChecker;
  isChanging = true;
  readonly #random: SeededRandom;
  /** Average time between two changes. */
  readonly #everyMs: number;

  constructor({ configuration, random, violations }: RaftCluster, agent: SystemHost) {
    this.agent = agent;
    this.transitions = new TransitionsChecker(violations, agent.name);
    this.#random = random.fork(`checks of ${agent.name}`);
    this.#everyMs = configuration.transitionEveryMs * configuration.agents;
    agent.programs = [];
    agent.configure = (config) => ({ ...config, checks: definitions });
    agent.onStart = (process) => {
      this.transitions.restarted();
      this.#changeLater(process);
    };
  }

  /** Empty until the agent has started its checks. */
  current(): readonly { readonly id: string; readonly status: string }[] {
    return this.agent.api?.local.checks().filter(({ id }) => checkIds.includes(id)) ?? [];
  }

  #changeLater(process: VirtualProcess): void {
    process.after(this.#random.between(0, 2 * this.#everyMs), () => {
      if (!this.isChanging) return;
      if (this.current().length > 0) this.#change(process);
      this.#changeLater(process);
    });
  }

  #change(process: VirtualProcess): void {
    const api = this.agent.api!;
    const { id, status: before } = this.#random.pick(this.current());
    const status = this.#random.pick(statuses.filter((other) => other !== before));
    const mark = `${this.agent.name} transition ${this.transitions.count + 1}`;
    this.transitions.observed(mark);
    api.local.running.updateTtl(id, status, mark);
    void api.saved().then(() => {
      if (!process.stopped) this.transitions.saved(mark);
    });
  }
}
