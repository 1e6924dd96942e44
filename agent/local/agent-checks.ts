/**
 * Built-in checks that report problems of the agent itself. Each check is created when its problem first
 * occurs, and passes once the problem is solved.
 */
import type { Clock, Timer } from '../../proto/runtime/host.ts';
import { builtInChecks, builtInRow, isAboutSecondAgent } from '../../proto/schema/built-in-checks.ts';
import { labelsOf } from '../../proto/schema/check-labels.ts';
import { plainMessage } from '../../proto/wording/plain-words.ts';
import type { LocalState } from './local-state.ts';
import type { LocalCheck } from './types.ts';

/**
 * How each check recovers. `output` is its text when it passes. If `afterMs` is set, the check passes by
 * itself that long after the problem was last reported.
 */
const recoveries = {
  certificate: { output: 'The certificate was renewed.', afterMs: null },
  config: { output: 'The configuration files are valid.', afterMs: null },
  data: {
    output: 'No further data was lost for an hour. Earlier losses were not restored.',
    afterMs: 60 * 60_000,
  },
  disk: { output: 'The agent can write to data_dir.', afterMs: null },
  stalled: { output: 'The agent runs again.', afterMs: 60_000 },
  // A name conflict counts as solved only after 10 minutes. The other agent with this node name fails to
  // start, and may only be restarted every few minutes, so a shorter quiet period would prove nothing.
  nameConflict: { output: 'No other agent has used this node name for 10 minutes.', afterMs: 10 * 60_000 },
};

const outputLengthMax = 4_096;

type AgentCheckName = keyof typeof recoveries;
type LastReport = Pick<LocalCheck, 'output' | 'changedAtWallMs' | 'resultAtWallMs'>;

export class AgentChecks {
  readonly #clock: Clock;
  readonly #state: LocalState;
  /** The last report of each built-in check, keyed by check id. */
  readonly #reports = new Map<string, LastReport>();
  readonly #recoveryTimers = new Map<string, Timer>();
  readonly #configProblems = new Map<string, string>();

  constructor(clock: Clock, state: LocalState) {
    this.#clock = clock;
    this.#state = state;
  }

  /**
   * Continues the report of a second agent after a restart. The 10 minutes begin again, because a stopped
   * agent notices no attempts.
   */
  restore(): void {
    if (!this.hasSecondAgent()) return;
    const { output, status } = this.#state.check(builtInChecks.nameConflict.id)!;
    this.report('nameConflict', output, status === 'warning' ? status : 'critical');
  }

  /** Whether a second agent with this node's name is being reported. */
  hasSecondAgent(): boolean {
    const row = this.#state.check(builtInChecks.nameConflict.id);
    const isFailing = row?.status === 'warning' || row?.status === 'critical';
    return isFailing && isAboutSecondAgent(row.id, labelsOf(row));
  }

  /**
   * Reports a problem of one part of the configuration, or with null its end. All parts share one check.
   */
  reportConfig(part: 'files' | 'watches' | 'network', problem: string | null): void {
    if (problem === null) this.#configProblems.delete(part);
    else this.#configProblems.set(part, problem);
    const severity = this.#configProblems.has('network') ? 'critical' : 'warning';
    this.report('config', [...this.#configProblems.values()].join('\n') || null, severity);
  }

  /** Reports a problem on a built-in check. Pass null as `problem` when the problem is solved. */
  report(
    name: AgentCheckName,
    problem: string | null,
    severity: 'warning' | 'critical' = 'critical',
    labels?: Record<string, string>,
  ): void {
    const check = builtInChecks[name];
    const { id } = check;
    const recovery = recoveries[name];
    const before = this.#reports.get(id);
    if (problem === null && before === undefined) return;
    const status = problem === null ? 'passing' : severity;
    const output = plainMessage(problem ?? recovery.output).slice(0, outputLengthMax);
    const nowWallMs = this.#clock.wallMs();
    const isSame = before !== undefined && this.#state.check(id)?.status === status;
    this.#reports.set(id, {
      output,
      resultAtWallMs: nowWallMs,
      changedAtWallMs: isSame ? before.changedAtWallMs : nowWallMs,
    });
    // Add a new check as `pending` and then change its status, because only status changes are also sent by
    // gossip. The exception is a check that the leader also writes. It is added with its real status, so that
    // `pending` does not overwrite the status that the leader has set.
    const isShared = check.writers.length > 1;
    const row = isShared ? builtInRow(check, status, output) : builtInRow(check, 'pending', '');
    // The servers get a new output only with a new status, and the old output describes the problem that had
    // the labels.
    if (isSame && labels === undefined && this.#state.check(id)?.definition.Labels !== undefined)
      this.#state.changeStatus(id, 'pending', '', 'check');
    this.#state.putCheck({ ...row, ...(labels && { definition: { Labels: labels } }) });
    this.#state.changeStatus(id, status, output, 'check');
    this.#recoveryTimers.get(id)?.cancel();
    if (problem === null || recovery.afterMs === null) return;
    const timer = this.#clock.after(recovery.afterMs, () => this.report(name, null));
    this.#recoveryTimers.set(id, timer);
  }

  /**
   * Returns the last report of a built-in check. Returns undefined for other checks, and if there was no
   * report since the agent started.
   */
  lastReport(id: string): LastReport | undefined {
    return this.#reports.get(id);
  }

  stop(): void {
    for (const timer of this.#recoveryTimers.values()) timer.cancel();
  }
}
