/**
 * Types and RPC methods for the list of problems, that is, of failed checks, nodes and services. The web
 * page, the command line, metrics and notifications all use this list.
 */

import * as z from 'zod';
import type { HealthEvent } from '../event.ts';
import type { ResultCause } from '../result-cause.ts';
import { eventFilter } from './events.ts';
import { call, type Nothing } from './wire.ts';

/**
 * Describes the node, service or check that a problem is about. The problem keeps this description even after
 * that node, service or check is deregistered. Names that do not apply are ''.
 */
export interface ProblemSubject {
  /** Name of the node, or '' for a problem of the kind `service`. */
  readonly node: string;
  /** ID of the service instance, or the service name for a problem of the kind `service`. */
  readonly service: string;
  readonly serviceName: string;
  /** Check id. */
  readonly check: string;
  readonly checkName: string;
  readonly tags: readonly string[];
  readonly datacenter: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The combined metadata of the node and the service. */
  readonly meta: Readonly<Record<string, string>>;
  /**
   * The nodes that run instances of the service, for a problem of the kind `service`. Empty if the service
   * has more than 100 instances.
   */
  readonly nodes?: readonly string[] | undefined;
  /** The site to which the node or instance belongs. It is not stored, but added for routes and silences. */
  readonly site?: string | undefined;
}

/**
 * A failure of a check, node, service or server, tracked from its start to its end. Times are in Unix
 * milliseconds.
 */
export interface Problem extends ProblemSubject {
  /**
   * What has failed. `service` means that too few instances are in service discovery. `server` is a warning
   * that the servers raise about themselves.
   */
  readonly kind: 'check' | 'node' | 'service' | 'server';
  /**
   * Identifies the node, service or check that the problem is about. The key stays the same if a check is
   * registered again under another ID. Only one problem per key can be open.
   */
  readonly key: string;
  /**
   * Unique ID of the problem, safe to use in HTTP and email headers. A problem that comes back soon after it
   * ended keeps its ID.
   */
  readonly id: string;
  readonly severity: 'warning' | 'critical';
  /**
   * The most recent failing status: `warning`, `critical` or `stale`, or `failed` or `missing` for a node.
   */
  readonly status: string;
  /** Output of the most recent change to a failing status. */
  readonly output: string;
  readonly resultCause?: ResultCause | undefined;
  /** Offset of the event that started the problem. */
  readonly offset: number;
  /**
   * Offset of the event with which the node, service or check last started failing or became critical.
   * Acknowledgements from before that event do not apply any more.
   */
  readonly severityOffset: number;
  readonly sinceWallMs: number;
  /**
   * When the problem became critical, or null if it never did. This time begins again when the problem
   * becomes critical after more than a minute as a warning.
   */
  readonly criticalSinceWallMs: number | null;
  /**
   * Total time for which the node, service or check has been failing, summed over all failures that belong to
   * this problem. `criticalMs` is the part in which it was critical. Neither grows while the problem is
   * paused (see `paused`) or has ended.
   */
  readonly failingMs: number;
  readonly criticalMs: number;
  /**
   * The part of `failingMs` that comes from earlier failures of this problem, before the current failure
   * began. It is tracked only for services and their checks, and is reset to 0 when the current failure
   * recovers.
   */
  readonly earlierMs: number;
  /**
   * Total time since `sinceWallMs` in which the node, service or check was healthy, because it recovered and
   * failed again soon. Not set if it has failed only once.
   */
  readonly healthyMs?: number | undefined;
  /**
   * When the newest failure began, in Unix milliseconds. Not set if the node, service or check has failed
   * only once. A check also fails again when it returns to critical within a minute.
   */
  readonly reopenedWallMs?: number | undefined;
  /**
   * Offset of the event with which the check last improved from critical to a warning. Earlier
   * acknowledgements were about the outage.
   */
  readonly improvedOffset?: number | undefined;
  /**
   * Offset of the first result of a check that had only been stale. Earlier acknowledgements were about the
   * lack of results.
   */
  readonly downOffset?: number | undefined;
  /** Set only in lists for people, which keep a flapping problem open while its check passes. */
  readonly isFlapping?: boolean;
  /** Set if such a problem is listed although it has recovered for the moment. */
  readonly isPassing?: boolean;
  /** The reason why an open problem currently has no check result, or '' if it has a result. */
  readonly paused: '' | 'deregistered' | 'left' | 'pending';
  /**
   * True while the problem is not notified because it began in the start period, the time after a
   * registration or reboot in which failures are expected. It becomes false only when a failure is seen after
   * that period, so it can remain true beyond `startPeriodUntilWallMs`.
   */
  readonly isStarting: boolean;
  /**
   * End of the start period (the time after a registration or reboot in which failures are not notified).
   * Null if the problem did not begin in a start period.
   */
  readonly startPeriodUntilWallMs: number | null;
  /** Read it with `failedInSilenceOrMaintenance`. The name is part of snapshots and of RPC. */
  readonly isMarked: boolean;
  /**
   * The keys of the problems that keep a service's instances out of service discovery. Only problems of the
   * kind `service` have causes, except in the lists for people, in which a problem can have its root.
   */
  readonly causes: readonly string[];
  /**
   * When and how the problem ended, or null while it is open. `status` is `passing` or `alive` after a
   * recovery, `left` if the node was retired (is not expected back), or '' if the node, service or check was
   * removed.
   */
  readonly ended: { readonly atWallMs: number; readonly status: string; readonly output: string } | null;
}

export interface ListedAcknowledgement {
  readonly by: string;
  readonly comment?: string;
  readonly receiver?: string;
}

/** Who was notified of a problem, or why nobody was. */
export interface ProblemNotifications {
  /** The title of its notification. Set for a target, cron job, site or service. */
  readonly title?: string;
  /** The title of its target or cron job, if that has one. */
  readonly nodeTitle?: string;
  /** The notes of its check, if there are any. */
  readonly notes?: string;
  /** Names of the receivers that were notified. */
  readonly notified: readonly string[];
  /** Why a notification is not sent, or not yet; null if none is held back. */
  readonly withheld: {
    /**
     * A code for the reason, such as `no_route`, `delay`, `start_period`, `silence`, `maintenance` or
     * `parent`.
     */
    readonly reason: string;
    /** The reason as text for people. */
    readonly text: string;
  } | null;
  /**
   * Who has acknowledged the problem, or '' if a receiver is left for which nobody has. Of several people, it is
   * the one with the newest comment, or else the newest one.
   */
  readonly acknowledgedBy: string;
  /** The comment of that acknowledgement. */
  readonly comment?: string;
  /** All acknowledgements, oldest first. One with a `receiver` stops only the routes that name it. */
  readonly acknowledgements?: readonly ListedAcknowledgement[];
  /**
   * Whether the problem needs no action now, because its node, service or check is starting, stopping,
   * silenced or in maintenance.
   */
  readonly isExpected: boolean;
}

/** What the `problem.*` events have said about a problem. */
export interface ProblemEvents {
  /**
   * Offset of its `problem.opened` event, or 0 if the problem does not count yet, for example in a start
   * period.
   */
  readonly openedOffset: number;
  /**
   * The `Suppressed` of its newest event, such as `maintenance: new disk`; '' if nothing suppresses the
   * problem.
   */
  readonly suppressed: string;
}

export type ListedProblem = Problem &
  ProblemNotifications &
  ProblemEvents & {
    /** Set if nobody saw the host go down, so that `sinceWallMs` is an estimate. */
    readonly isSinceEstimated?: boolean;
  };

/** An offset in the event log, with the id of that log. */
export interface LogPosition {
  readonly offset: number;
  readonly logId: string;
}

export interface ProblemList {
  /** The open problems, with critical problems before warnings, and within each severity the newest first. */
  readonly problems: readonly ListedProblem[];
  /**
   * Number of nodes that are alive, and number of nodes that should be. `expected` also counts nodes that
   * have failed or were shut down, unless they were retired, that is, declared gone for good.
   */
  readonly nodes: { readonly alive: number; readonly expected: number };
  /**
   * Instance counts of each service. `healthy` counts the instances in service discovery. `expected` also
   * counts instances on hosts that were shut down and are expected to come back.
   */
  readonly services: ReadonlyArray<{
    readonly name: string;
    readonly healthy: number;
    readonly expected: number;
    /** How many of the `expected` instances are on hosts that were shut down. */
    readonly stopped: number;
  }>;
}

const author = z.string().max(256).optional();

export const problemsRpc = {
  /**
   * Lists the open problems that the token may read. Rejects with PERMISSION_DENIED if the token may not read
   * anything, because an empty list would suggest that all is well. With `ofServices`, only problems of the
   * kind `service` are listed. For `keepsFlapping`, see `isFlapping`.
   */
  'problems.list': call(
    z.object({
      ofServices: z.boolean().optional(),
      keepsFlapping: z.boolean().optional(),
      isBrief: z.boolean().optional(),
    }),
  ).returns<ProblemList & LogPosition>(),
  /**
   * Returns the `problem.opened` event of each open problem that matches the filter, oldest first, with the
   * current `To`, `Output` and `Suppressed`. The events after `offset` continue from there.
   */
  'problems.opened': call(z.object({ filter: eventFilter })).returns<
    { events: readonly HealthEvent[] } & LogPosition
  >(),
  /**
   * Retires a failed or stopped node, that is, stops expecting it back and ends its problems. `force-leave`
   * uses this. For a node that is neither failed nor stopped, `isRetired` is false.
   */
  'node.retire': call(
    z.object({
      node: z.string().max(512),
      evenIfAlive: z.boolean().optional(),
      /** Revokes the name if it is not enrolled, so that no certificate enrolls it after a restore. */
      evenIfUnknown: z.boolean().optional(),
      by: author,
    }),
  ).returns<{
    isRetired: boolean;
    /**
     * True if the node had enrolled with a join token, and this call revoked its certificate and ACL tokens.
     * For a node that is alive, they are revoked only with `evenIfAlive`.
     */
    isRevoked?: boolean;
    /** With `evenIfUnknown`: true if no host is enrolled under the name, and the name is revoked. */
    isNameRevoked?: boolean;
  }>(),
  /**
   * Stops counting the failed and deregistered instances of a service as failed. `rollcall retire` uses this
   * method. `isRetired` is false if the service has no such instances.
   */
  'service.retire': call(z.object({ name: z.string().max(512), by: author })).returns<{
    isRetired: boolean;
  }>(),
  /**
   * Returns the names of the Kubernetes Nodes that this agent should look up, because their hosts are gone.
   * The agent then calls again with those that are `deleted`, and the servers forget their hosts.
   */
  'node.kubernetesDeleted': call(
    z.object({
      node: z.string().max(512),
      nodeId: z.string(),
      deleted: z.array(z.string().max(512)).max(100),
    }),
  ).returns<{ names: string[] }>(),
  /** Announces that the agent is about to leave the cluster permanently, for `rollcall leave`. */
  'node.leaving': call(z.object({ node: z.string().max(512), nodeId: z.string() })).returns<Nothing>(),
};
