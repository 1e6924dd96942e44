/**
 * Decides the status of a file system, systemd unit or container (an "item"). The current state is not enough
 * for that, because systemd and the container engines forget: after a reboot, no unit is `failed`. So each
 * check type only reports what it observes, and `judgeItem` combines the observation with a record of the
 * earlier runs.
 */
import { cutToLength } from '../../proto/schema/limits.ts';
import { type CheckResult, passing, warning } from '../types/check-type.ts';

export type ItemState =
  /** The item does its work, and should go on doing so. */
  | 'working'
  /** The item has succeeded and need not keep running, such as a job. */
  | 'finished'
  /** There is evidence of a failure. */
  | 'broken'
  /**
   * There is evidence that a person has stopped or paused the item. A shutdown of the host or engine is no
   * such stop.
   */
  | 'stopped'
  /** The item does not run, and nothing shows why. */
  | 'down'
  /**
   * The item cannot be judged right now, for example while it starts, or while a job waits for its next run.
   */
  | 'undecided'
  /** The agent cannot read the state of the item, for example for lack of rights. */
  | 'unmeasurable';

/** What one run of a check has found out about an item. */
export interface Observation extends Pick<CheckResult, 'output' | 'metrics' | 'details' | 'isPrediction'> {
  readonly state: ItemState;
  /** The status of a `broken` item. Default: critical. */
  readonly severity?: 'warning' | 'critical';
  /**
   * Whether the item must work even if it never has: it is enabled, in /etc/fstab, or named by the check.
   * Default: false.
   */
  readonly isExpected?: boolean;
  /**
   * A text that changes whenever the item is started or should have been, such as the start time of a
   * container. A recorded stop excuses a `down` item only while this text stays the same. Default: ''.
   */
  readonly runId?: string;
  /** One name for each thing that is wrong with the item; see `CheckCause.findings`. Default: the state. */
  readonly findings?: readonly string[];
}

/** The last conclusive observation of an item. Records are saved as JSON. */
export type ItemRecord =
  | { readonly was: 'working' }
  | { readonly was: 'stopped'; readonly runId: string }
  | {
      readonly was: 'broken';
      readonly status: 'warning' | 'critical';
      readonly output: string;
      /** The first finding of the failure. A record that an older agent has saved has none. */
      readonly finding?: string;
    };

export interface Verdict {
  readonly result: CheckResult;
  /** The record for the next run, or undefined if there is nothing to remember. */
  readonly record: ItemRecord | undefined;
}

const recordedOutputLengthMax = 300;
/** All working items share one record, so that the runs on a healthy host leave no long-lived objects. */
const wasWorking: ItemRecord = { was: 'working' };

/**
 * Returns the result of an item and its next record. `record` is undefined if nothing is known about the
 * item.
 */
export function judgeItem(observation: Observation, record: ItemRecord | undefined): Verdict {
  const {
    state,
    output,
    severity = 'critical',
    isExpected = false,
    runId = '',
    findings: [finding = state] = [],
  } = observation;
  if (state === 'working') return { result: passing(output), record: wasWorking };
  if (state === 'finished') return { result: passing(output), record: undefined };
  if (state === 'broken') return failure(severity, output, finding);

  // Only a success ends a problem. All other states merely hide the failure.
  if (record?.was === 'broken') {
    const status = state === 'down' ? 'critical' : record.status;
    const earlier = output.startsWith(record.output)
      ? ''
      : `. No success since this failure: ${record.output}`;
    return { result: { status, output: output + earlier }, record: { ...record, status } };
  }

  if (state === 'stopped' || (state === 'down' && record?.was === 'stopped' && record.runId === runId))
    return { result: passing(output), record: { was: 'stopped', runId } };
  if (state === 'down' && (isExpected || record?.was === 'working'))
    return failure('critical', output, finding);
  if (state === 'unmeasurable') return { result: isExpected ? warning(output) : passing(output), record };
  // A power cut can lose the newest record, but not the status of the check. An inconclusive result keeps
  // that status.
  return { result: passing(output, { isInconclusive: true }), record };
}

function failure(status: 'warning' | 'critical', output: string, finding: string): Verdict {
  return {
    result: { status, output },
    record: { was: 'broken', status, output: cutToLength(output, recordedOutputLengthMax), finding },
  };
}
