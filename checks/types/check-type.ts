/**
 * The interface between the check runner and a check type such as `http` or `script`: the check type runs a check once
 * and returns a result.
 */
import type { LightAbortSignal } from '../../proto/light-abort.ts';
import type { CheckSpec, CheckTypeName } from '../../proto/schema/definitions.ts';
import type { Redact } from '../../proto/text/redact.ts';
import type { RunClass } from '../concurrency-limiter.ts';
import type { Metric } from '../perfdata.ts';
import type { ResultStatus } from '../status-machine.ts';

/** What one run returned. */
export interface CheckResult {
  readonly status: ResultStatus;
  /**
   * The output text. The part that comes from the checked program is limited to `outputBytesMax`, and the check type
   * may add a sentence of its own.
   */
  readonly output: string;
  /**
   * Whether the run could not judge the health yet, such as on the first reading of a rate. Such a result does not make
   * a failing check recover.
   */
  readonly isInconclusive?: boolean;
  /**
   * Whether this agent could not run the check, for example because a program is missing. For a local check the status
   * counts as usual, because nobody else watches that service. For a target (a host or URL that several agents check),
   * such a result is no vote, and the leader looks for another agent.
   */
  readonly cannotCheck?: boolean;
  readonly metrics?: readonly Metric[];
  /** More facts about the run, such as exit code, signal and times. */
  readonly details?: Readonly<Record<string, string | number | boolean | null>>;
}

export interface RunContext {
  readonly checkId: string;
  readonly timeoutMs: number;
  readonly outputBytesMax: number;
  /** Aborts when the agent stops or the check is removed. The result is then ignored. */
  readonly signal: LightAbortSignal;
  /**
   * Removes secrets from a text. The whole output is redacted after the run anyway, but a secret that was cut in half
   * would not be recognized then. So a check type that truncates text without an `OutputBuffer` must call this
   * function.
   */
  readonly redact?: Redact;
}

/**
 * Runs the checks of one type. Expected failures, such as a refused connection, are returned as critical results; only
 * bugs throw. Only `os_service` and `snmp` keep state between runs.
 */
export interface CheckType<Spec> {
  run(spec: Spec, context: RunContext): Promise<CheckResult>;
}

export interface CheckTypes {
  classOf(name: CheckTypeName): RunClass;
  /** Loads a check type when it is first used, to save memory: an agent without gRPC checks needs no HTTP/2 client. */
  load(name: CheckTypeName): Promise<CheckType<CheckSpec>>;
}

export function passing(output: string, more: Partial<CheckResult> = {}): CheckResult {
  return { status: 'passing', output, ...more };
}

export function warning(output: string, more: Partial<CheckResult> = {}): CheckResult {
  return { status: 'warning', output, ...more };
}

export function critical(output: string, more: Partial<CheckResult> = {}): CheckResult {
  return { status: 'critical', output, ...more };
}

/** The critical result of a check that this agent could not run. See `CheckResult.cannotCheck`. */
export function cannotCheck(output: string): CheckResult {
  return critical(output, { cannotCheck: true });
}
