/** What the runner needs of a check type: it runs a spec and returns a result. */
import type { LightAbortSignal } from '../../proto/light-abort.ts';
import type { CheckSpec, CheckTypeName } from '../../proto/schema/definitions.ts';
import type { Redact } from '../../proto/text/redact.ts';
import type { RunClass } from '../concurrency-limiter.ts';
import type { Metric } from '../perfdata.ts';
import type { ResultStatus } from '../status-machine.ts';

/** What one run returned. */
export interface CheckResult {
  readonly status: ResultStatus;
  /** The output of the checked program is limited to `outputBytesMax`; the check type may add a sentence. */
  readonly output: string;
  /** The run found nothing wrong, but could not tell yet, such as the first reading of a rate. It ends no failure. */
  readonly isInconclusive?: boolean;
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
  /** The whole output is redacted after the run. This is for a check type that truncates text without an `OutputBuffer`. */
  readonly redact?: Redact;
}

/** Only `os_service` and `snmp` have state between runs. Expected failures, such as a refused connection, are critical results; only bugs throw. */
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
