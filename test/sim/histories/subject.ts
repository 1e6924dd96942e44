/**
 * What the model remembers about one node, check or whole service. Points in time are seconds since the start
 * of the history.
 */
import type { Route, Status } from './history.ts';
import { subjectOf } from './history.ts';

/** The time of something that has not happened yet. It is earlier than every other time. */
export const never = Number.NEGATIVE_INFINITY;

/** How much later than its route says a message may arrive. */
export const toleranceS = 15;

/**
 * The documents do not say exactly which break between two failures ends a problem, so the model accepts a
 * range. A break of up to `shortBreakS` must not end the problem, and a break of more than `longBreakS` must
 * end it.
 */
export const shortBreakS = 5;
export const longBreakS = 90;

export type SubjectKind = 'node' | 'check' | 'service';

/** '' means healthy. */
export type Severity = '' | 'warning' | 'critical';

/** Something that can have a problem: a node, a check or a whole service. */
export class Subject {
  /**
   * The name in messages, such as `web-1/api`. It stays the same when a deployment changes the id of a check.
   */
  readonly key: string;
  readonly kind: SubjectKind;
  /** The node name, or '' for a whole service. */
  readonly node: string;
  /** The service name, or '' for a node and for a check of a node. */
  readonly service: string;
  /** The value that `check` in a route is compared with. */
  readonly check: string;

  // Only for nodes.

  /** The last step that started or stopped the host. */
  hostState: 'alive' | 'crash' | 'shutdown' | 'retire' = 'alive';
  /** When the host last stopped. */
  stoppedS = 0;
  isInMaintenance = false;
  silencedUntilS = 0;

  // Only for checks.

  /** The id under which the check was last registered. */
  checkId = '';
  /** The last status that the agent reported, or `gone` after a deregistration. */
  status: Status | 'gone' = 'gone';
  /** Whether the check has passed since it was registered or its agent started. */
  hasPassed = true;
  /** The earliest time at which the start period may end. A message before this time is wrong. */
  startPeriodEarliestEndS = 0;
  /** The latest time at which the start period may end. Silence after this time is wrong. */
  startPeriodLatestEndS = 0;
  /** When the check was last deregistered during a failure or soon after one. */
  removedAfterFailureS = never;
  /**
   * How many runs of the check in a row were deregistered without having passed, each more than 5 minutes
   * after the one before.
   */
  slowFailedStarts = 0;

  // Only for whole services.

  /**
   * How many instances, on any host, were deregistered without having passed since an instance last started
   * in time.
   */
  failedStarts = 0;
  /**
   * The failing nodes and checks that keep all instances out of service discovery. Empty while the service is
   * up.
   */
  causes: readonly Subject[] = [];
  /**
   * Set if a failing instance was deregistered while the service was down, until an instance is healthy
   * again. The service then stays down for certain if both had been critical for more than a start period, or
   * after a slow crash loop. Otherwise both are allowed.
   */
  removal: { readonly check: Subject; readonly atS: number; isCertain: boolean } | null = null;

  // For all kinds.

  severity: Severity = '';
  /** When `severity` last changed. */
  changedS = 0;
  /** The last second in which the subject was failing. */
  lastFailingS = never;
  /** The last second in which the subject was critical. */
  lastCriticalS = never;
  /** The last second in which rollcall could consider the subject healthy. */
  lastHealthyS = 0;
  /** The sum of the durations of all failures that may belong to the current problem. */
  failingForS = 0;
  /** The severity that an operator has acknowledged, or '' if no acknowledgement applies. */
  acknowledgedSeverity: Severity = '';
  /** When an operator last acknowledged the subject. */
  acknowledgedS = never;
  /**
   * Whether rollcall may notify a failure now: no silence, maintenance or start period forbids the message.
   */
  mayNotify = false;
  /**
   * Whether rollcall must notify a failure now. If only `mayNotify` is true, the documents allow both a
   * message and silence.
   */
  mustNotify = false;

  /** `id` is '' for a node, the check id for a check, and the service name for a whole service. */
  constructor(kind: SubjectKind, node: string, id: string, service: string) {
    this.key = subjectOf(node, id);
    this.kind = kind;
    this.node = node;
    this.service = service;
    this.check = { node: 'serfHealth', check: this.key.split('/')[1]!, service: '' }[kind];
  }

  /** Whether every field in the `match` of the route fits this subject with its current severity. */
  isSelectedBy({ match }: Route): boolean {
    for (const name in match) {
      const field = name as keyof typeof match;
      if (!matches(match[field]!, this[field])) return false;
    }
    return true;
  }
}

function matches(pattern: string, value: string): boolean {
  if (pattern.startsWith('!')) return value !== pattern.slice(1);
  if (pattern.endsWith('*')) return value.startsWith(pattern.slice(0, -1));
  return value === pattern;
}
