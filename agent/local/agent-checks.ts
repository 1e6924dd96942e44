/** Built-in checks for problems of the agent itself. A check exists from the first problem on, and passes when the problem is solved. */
import type { Clock, Timer } from '../../proto/host.ts';
import { builtInChecks, builtInRow } from '../../proto/schema/built-in-checks.ts';
import type { LocalState } from './local-state.ts';
import type { LocalCheck } from './types.ts';

/** The output of each check when it passes. With `afterMs` it passes by itself, this long after the last report. */
const recoveries = {
  certificate: { output: 'The certificate was renewed.', afterMs: null },
  config: { output: 'The configuration files are valid.', afterMs: null },
  data: {
    output: 'No further data was lost for an hour. Earlier losses were not restored.',
    afterMs: 60 * 60_000,
  },
  disk: { output: 'The agent can write to data_dir.', afterMs: null },
  stalled: { output: 'The agent runs again.', afterMs: 60_000 },
  // An agent that cannot start because of its name may be restarted only every few minutes.
  nameConflict: { output: 'No other agent has used this node name for 10 minutes.', afterMs: 10 * 60_000 },
};

const outputLengthMax = 4_096;

type AgentCheckName = keyof typeof recoveries;
type LastReport = Pick<LocalCheck, 'output' | 'changedAtWallMs' | 'resultAtWallMs'>;

export class AgentChecks {
  readonly #clock: Clock;
  readonly #state: LocalState;
  /** By check id. */
  readonly #reports = new Map<string, LastReport>();
  readonly #recoveryTimers = new Map<string, Timer>();

  constructor(clock: Clock, state: LocalState) {
    this.#clock = clock;
    this.#state = state;
  }

  /** `problem` null: it is solved. */
  report(name: AgentCheckName, problem: string | null, severity: 'warning' | 'critical' = 'critical'): void {
    const check = builtInChecks[name];
    const { id } = check;
    const recovery = recoveries[name];
    const before = this.#reports.get(id);
    if (problem === null && before === undefined) return;
    const status = problem === null ? 'passing' : severity;
    const output = (problem ?? recovery.output).slice(0, outputLengthMax);
    const nowWallMs = this.#clock.wallMs();
    const isSame = before !== undefined && this.#state.check(id)?.status === status;
    this.#reports.set(id, {
      output,
      resultAtWallMs: nowWallMs,
      changedAtWallMs: isSame ? before.changedAtWallMs : nowWallMs,
    });
    // Only a change of status is also sent by gossip. But `pending` must not replace a status that the leader has written.
    const isShared = check.writers.length > 1;
    this.#state.putCheck(isShared ? builtInRow(check, status, output) : builtInRow(check, 'pending', ''));
    this.#state.changeStatus(id, status, output, 'check');
    this.#recoveryTimers.get(id)?.cancel();
    if (problem === null || recovery.afterMs === null) return;
    const timer = this.#clock.after(recovery.afterMs, () => this.report(name, null));
    this.#recoveryTimers.set(id, timer);
  }

  /** Undefined for other checks, and when there was no report since the agent's start. */
  lastReport(id: string): LastReport | undefined {
    return this.#reports.get(id);
  }

  stop(): void {
    for (const timer of this.#recoveryTimers.values()) timer.cancel();
  }
}
