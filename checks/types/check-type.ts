/**
 * The interface between the check runner and a check type such as `http` or `script`: the check type runs a
 * check once and returns a result.
 */

import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import type { LightAbortSignal } from '../../proto/runtime/tasks/light-abort.ts';
import type { CheckCause } from '../../proto/schema/check-cause.ts';
import type { CheckSpec, CheckTypeName } from '../../proto/schema/definitions.ts';
import type { PhaseTimes } from '../../proto/schema/http-phases.ts';
import type { KubernetesNode } from '../../proto/schema/kubernetes-nodes.ts';
import type { Redact } from '../../proto/secrets/redact.ts';
import type { RunClass } from '../concurrency-limiter.ts';
import type { Metric } from '../perfdata.ts';
import type { ResultStatus } from '../status-machine.ts';

/** What one run returned. */
export interface CheckResult {
  readonly status: ResultStatus;
  /**
   * The output text. The part that comes from the checked program is limited to `outputBytesMax`, and the
   * check type may add a sentence of its own.
   */
  readonly output: string;
  /** Why the result is not passing. Decisions and titles use this, and not the output. Default: the kind `other`. */
  readonly resultCause?: CheckCause | undefined;
  /**
   * Whether the run could not judge the health yet, such as on the first reading of a rate. Such a result
   * does not make a failing check recover, but keeps the check from becoming stale.
   */
  readonly isInconclusive?: boolean;
  /**
   * Whether this agent could not run the check, for example because a program is missing. For a local check,
   * the status counts as usual, because nobody else watches that service. For a target (a host or URL that
   * several agents check), the result is left out of the majority decision, and the leader looks for another
   * agent.
   */
  readonly cannotCheck?: boolean;
  /**
   * With `cannotCheck`: whether the target may be the cause too, as when a Nagios plugin reports UNKNOWN. The
   * status then counts if no other agent can check the target either.
   */
  readonly mayBeTargetFault?: boolean;
  /**
   * For a network check that fails: whether the other side has answered, as with status 500, a refused
   * connection or a bad certificate. The failure of a router does not explain such a result. Default: false.
   */
  readonly hasAnswered?: boolean;
  /**
   * For a critical result: whether only a threshold is passed that predicts a failure, as by a certificate that
   * is still valid. People are told, but nothing counts as down or leaves DNS. Default: false.
   */
  readonly isPrediction?: boolean;
  /** The file or socket that the agent may not access, if that is why the run has failed. */
  readonly deniedPath?: string;
  readonly metrics?: readonly Metric[];
  /** When the certificate of an https server expires, in Unix milliseconds. */
  readonly certificateEndWallMs?: number | undefined;
  /** For an `http` check. They are not in `metrics`, of which the agent keeps a day for charts. */
  readonly phasesMs?: PhaseTimes;
  /** More facts about the run, such as exit code, signal and times. */
  readonly details?: Readonly<Record<string, string | number | boolean | null>>;
  /**
   * Only for a check with a pattern, such as `disk: "*"`: the results of all items that the pattern selects,
   * including those that pass. Each failing item becomes a check of its own, until it passes or is no longer
   * in this list. If the items could not be listed, leave this field out and return a failing status; all
   * items then keep their status.
   */
  readonly items?: readonly ItemResult[];
}

/**
 * The result of one mount, unit or container that a pattern found. If the item's health is not known yet,
 * return a passing result with `isInconclusive`, so that a failing item keeps its status. An example is a
 * unit just after the agent's start, when a crash loop could not have been noticed yet.
 */
export interface ItemResult extends Omit<CheckResult, 'items'> {
  /** Identifies the item within its check, also after a restart. Examples: `/var`, `nginx.service`. */
  readonly name: string;
  /** The Nodes of Kubernetes whose failure explains the whole problem, and is notified in its place. */
  readonly failedNodes?: readonly KubernetesNode[];
  /** With `isInconclusive`: whether the output says what is wrong now, so that a failing item shows it. */
  readonly replacesOutput?: boolean;
}

export interface RunContext {
  readonly checkId: string;
  /** Whether the check belongs to a service, and not to the node. Default: false. */
  readonly belongsToService?: boolean;
  readonly timeoutMs: number;
  readonly outputBytesMax: number;
  /** Aborts when the agent stops or the check is removed. The result is then ignored. */
  readonly signal: LightAbortSignal;
  /**
   * Removes secrets from a text. The whole output is redacted after the run anyway, but a secret that was cut
   * in half would not be recognized then. So a check type that truncates text without an `OutputBuffer` must
   * call this function.
   */
  readonly redact?: Redact;
  /**
   * What this check remembers from its earlier runs. Missing if the check runs only once, as in
   * `rollcall check test`.
   */
  readonly memory?: CheckMemory | undefined;
  /**
   * Ends work that continues between runs. Aborts when the agent stops, or the check is changed or removed.
   * Missing if the check runs only once.
   */
  readonly stopSignal?: LightAbortSignal | undefined;
  /**
   * Stops counting this run against the limits for concurrent checks, so that another check can start. Call
   * it while waiting for a file system that hangs or a device that is down, so that healthy checks are not delayed. Returns a function
   * that makes the run count again.
   */
  readonly freeSlot?: (() => () => void) | undefined;
}

/**
 * Runs the checks of one type. Expected failures, such as a refused connection, are returned as critical
 * results; only bugs throw. Some types, such as `container` and `snmp`, keep state between runs.
 */
export interface CheckType<Spec> {
  run(spec: Spec, context: RunContext): Promise<CheckResult>;
}

export interface CheckTypes {
  classOf(name: CheckTypeName): RunClass;
  /**
   * Loads a check type when it is first used, to save memory: an agent without gRPC checks needs no HTTP/2
   * client.
   */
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

/** Gives a result that is not passing its cause. */
export function withCause(result: CheckResult, resultCause: CheckCause): CheckResult {
  return result.status === 'passing' ? result : { ...result, resultCause };
}

/** Returns the field `deniedPath` of a result if `error` says that access to `path` was denied. */
export function ifDenied(error: unknown, path: string): Pick<CheckResult, 'deniedPath'> {
  return (error as { code?: unknown }).code === 'EACCES' ? { deniedPath: path } : {};
}

/** The critical result of a check that this agent could not run. See `CheckResult.cannotCheck`. */
export function cannotCheck(output: string): CheckResult {
  return critical(output, { cannotCheck: true });
}
