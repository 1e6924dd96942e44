/** Check types with results that the test sets, and a runner that uses them. */
import type { RunClass } from '../../checks/concurrency-limiter.ts';
import type { Metric } from '../../checks/perfdata.ts';
import type { StatusChange } from '../../checks/reports.ts';
import { CheckRunner, type CheckRunnerOptions } from '../../checks/runner.ts';
import type { ResultStatus } from '../../checks/status-machine.ts';
import type { CheckResult, CheckTypes, ItemResult, RunContext } from '../../checks/types/check-type.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import {
  type CheckDefinition,
  type CheckSpec,
  parseCheckDefinition,
} from '../../proto/schema/definitions.ts';
import { VirtualClock } from '../sim/machine/clock.ts';

export function define(keys: object): CheckDefinition {
  const parsed = parseCheckDefinition({ name: 'web', ...keys });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.definition;
}

/** A check that runs every ten seconds by default. */
export function every10s(keys: object = {}): CheckDefinition {
  return define({ tcp: '127.0.0.1:1', interval: '10s', ...keys });
}

/** All check types return the status and output that the test has set, after `tookMs`. */
export class FakeCheckTypes implements CheckTypes {
  readonly clock: Clock;
  readonly starts: Array<{ id: string; atMs: number }> = [];
  readonly aborted: string[] = [];
  runningNow = 0;
  runningMax = 0;
  status: ResultStatus = 'passing';
  /** Replaces `status` for the checks with these ids. */
  readonly statusOf = new Map<string, ResultStatus>();
  output = 'fine';
  resultCause: CheckResult['resultCause'];
  metrics: readonly Metric[] = [];
  isInconclusive = false;
  /** What a check with a pattern finds; undefined if it cannot list its items. */
  items: readonly ItemResult[] | undefined;
  tookMs = 20;
  /** Runs of checks with these ids never end, not even when they are aborted. */
  readonly hanging = new Set<string>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  classOf(name: CheckSpec['type']): RunClass {
    return name === 'script' ? 'process' : 'network';
  }

  async load() {
    return { run: (spec: CheckSpec, context: RunContext) => this.#run(spec, context) };
  }

  #run(spec: CheckSpec, context: RunContext): Promise<CheckResult> {
    const id = context.checkId;
    this.starts.push({ id, atMs: this.clock.nowMs() });
    this.runningNow++;
    this.runningMax = Math.max(this.runningMax, this.runningNow);
    return new Promise((resolve) => {
      if (this.hanging.has(id)) return;
      const end = () => {
        timer.cancel();
        this.runningNow--;
        resolve({
          status: this.statusOf.get(id) ?? this.status,
          output: this.output,
          ...(this.resultCause && { resultCause: this.resultCause }),
          metrics: this.metrics,
          ...(this.isInconclusive && { isInconclusive: true }),
          ...(('pattern' in spec || spec.type === 'memory') && this.items && { items: this.items }),
        });
      };
      const timer = this.clock.after(this.tookMs, end);
      context.signal.addEventListener('abort', () => {
        this.aborted.push(id);
        end();
      });
    });
  }

  startsOf(id: string): number[] {
    return this.starts.filter((start) => start.id === id).map((start) => start.atMs);
  }
}

/** A runner with a virtual clock, and the changes that it has reported. */
export function host(options: Partial<CheckRunnerOptions> = {}) {
  const clock = new VirtualClock();
  const checkTypes = new FakeCheckTypes(clock);
  const changes: StatusChange[] = [];
  const runner = new CheckRunner({
    node: 'node-1',
    clock,
    checkTypes,
    onChange: (change) => changes.push(change),
    ...options,
  });
  /** `id: from → to (cause)` */
  const changeTexts = () =>
    changes.map(({ definition, from, to, cause }) => `${definition.id}: ${from} → ${to} (${cause})`);
  return { clock, checkTypes, runner, changes, changeTexts };
}
