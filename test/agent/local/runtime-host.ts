/** The local services and checks of an agent, with a simulated disk and clock. */

import type { AgentConfig } from '../../../agent/config/agent-config.ts';
import { LocalRuntime } from '../../../agent/local/local-runtime.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import type { DataFolder } from '../../../proto/runtime/store/data-dir.ts';
import type { ParentsVerdict } from '../../../proto/schema/rpc/parents.ts';
import { define, every10s, FakeCheckTypes } from '../../checks/fakes.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { SimDisk } from '../../sim/machine/disk.ts';
import { SeededRandom } from '../../sim/machine/random.ts';

export const checks = [
  every10s({ id: 'door', failures_before_critical: 2 }),
  define({ id: 'job', ttl: '1h' }),
];
export const config = {
  nodeName: 'web-1',
  services: [],
  checks,
  enableScriptChecks: false,
  checkOutputBytesMax: 4_096,
  discardCheckOutput: false,
  journalRecordsMax: 1_000,
  journalBytesMax: 1_000_000,
} as unknown as AgentConfig;

export class Host {
  readonly clock = new VirtualClock();
  readonly kinds = new FakeCheckTypes(this.clock);
  readonly disk = new SimDisk({ random: new SeededRandom('runtime'), clock: this.clock });
  readonly lines: string[] = [];
  runtime!: LocalRuntime;
  /** What the servers answer about the maintenance of this host; null if none runs. */
  plans: Array<{ isPlanned: true; untilWallMs: number }> | null = null;
  /** What the servers answer about the parents of a check; null if none runs. */
  verdict: ParentsVerdict | null = null;
  bootId = 'first';
  #starts = 0;
  #crashes = 0;

  async start(files = checks, services: AgentConfig['services'] = []): Promise<void> {
    const line = (text: string) => void this.lines.push(text);
    const { kinds, disk } = this;
    const crashes = this.#crashes;
    const clock: Clock = {
      nowMs: () => this.clock.nowMs(),
      wallMs: () => this.clock.wallMs(),
      after: (ms, run) => this.clock.after(ms, () => crashes === this.#crashes && run()),
    };
    this.#starts += 1;
    const opening = LocalRuntime.open({
      config,
      disk,
      clock,
      bootId: this.bootId,
      checkTypes: kinds,
      rpc: () =>
        ({
          call: async (method: string) =>
            (method === 'check.parents' ? this.verdict : this.plans && { rows: this.plans }) ??
            Promise.reject(new Error('no leader')),
        }) as never,
      folder: { part: (name: string) => name } as DataFolder,
      random: new SeededRandom(`start ${this.#starts}`),
      logger: { debug: line, info: line, warn: line, error: line },
    });
    await this.clock.settleFor(1_000);
    this.runtime = await opening;
    this.runtime.start({ ...config, checks: files, services });
  }

  /** Crashes the disk, and ends the timers of the agent so that the agent saves nothing more. */
  crash(): void {
    this.#crashes += 1;
    this.disk.crash('all');
  }

  /** The servers acknowledge all records. */
  async acknowledge(): Promise<void> {
    await this.clock.settleFor(100);
    this.runtime.journal.acknowledge(this.runtime.journal.lastRevision);
    await this.clock.settleFor(100);
  }

  row(id: string) {
    return this.runtime.state.check(id);
  }
}
