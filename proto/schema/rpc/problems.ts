/** The list of problems. The page, the command line, metrics and notifications all use it. */
import { z } from 'zod';
import { call, type Nothing } from './wire.ts';

/** What a problem is about, also after that was deregistered. Names that do not apply are ''. */
export interface ProblemSubject {
  /** '' for the kind `service`. */
  readonly node: string;
  /** Service id; the name for the kind `service`. */
  readonly service: string;
  readonly serviceName: string;
  /** Check id. */
  readonly check: string;
  readonly checkName: string;
  readonly tags: readonly string[];
  readonly datacenter: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Of the node and the service. */
  readonly meta: Readonly<Record<string, string>>;
  /** For the kind `service`: the nodes of its instances. Empty if it has more than 100 instances. */
  readonly nodes?: readonly string[] | undefined;
}

/** Times are Unix milliseconds. */
export interface Problem extends ProblemSubject {
  /** `service`: too few instances are in service discovery. `server`: a warning of the servers about themselves. */
  readonly kind: 'check' | 'node' | 'service' | 'server';
  /** Identifies the subject. It stays when a check is registered again with another id. At most one problem with a key is open. */
  readonly key: string;
  /** Unique, and allowed in HTTP and mail headers. A problem that returns soon after its end has the same id. */
  readonly id: string;
  readonly severity: 'warning' | 'critical';
  /** The last bad one: `warning`, `critical`, `stale`, or for a node `failed` or `missing`. */
  readonly status: string;
  /** Of the last change to a bad status. */
  readonly output: string;
  /** Of the event with which it began. */
  readonly offset: number;
  /** Of the event with which it last began to fail or became critical. Earlier acknowledgements have ended. */
  readonly severityOffset: number;
  readonly sinceWallMs: number;
  /** When it first became critical; null if it never did. */
  readonly criticalSinceWallMs: number | null;
  /** Total durations over all its failures. They do not grow while it is paused or ended. */
  readonly failingMs: number;
  readonly criticalMs: number;
  /** Of a service or its check: the part of `failingMs` before the newest failure. 0 once that has recovered too. */
  readonly earlierMs: number;
  /** Why there is no current result, although the problem is open; '' if there is one. */
  readonly paused: '' | 'deregistered' | 'left' | 'pending';
  /** It has not been seen failing after its start period, so it is not notified. This can outlast `startPeriodUntilWallMs`. */
  readonly isStarting: boolean;
  /** Null if it did not begin in a start period. */
  readonly startPeriodUntilWallMs: number | null;
  /** A silence or maintenance applied to the event of its last failure. */
  readonly isMarked: boolean;
  /** For the kind `service`: keys of the problems that keep its instances out of service discovery. */
  readonly causes: readonly string[];
  /** Null while it is open. `status`: `passing`, `alive`, `left` for a retired node, or '' if it was removed. */
  readonly ended: { readonly atWallMs: number; readonly status: string; readonly output: string } | null;
}

/** Who was told about a problem, or why not. */
export interface ProblemNotifications {
  /** Names of the receivers that were told. */
  readonly notified: readonly string[];
  /** Why a notification is not sent, or not yet; null if none is held back. */
  readonly withheld: {
    /** Such as `no_route`, `delay`, `start_period`, `silence`, `maintenance` or `parent`. */
    readonly reason: string;
    /** For people. */
    readonly text: string;
  } | null;
  /** '' if nobody has acknowledged it. */
  readonly acknowledgedBy: string;
}

export type ListedProblem = Problem & ProblemNotifications;

export interface ProblemList {
  /** The open ones: critical before warning, then the newest first. */
  readonly problems: readonly ListedProblem[];
  /** `expected` also counts nodes that have failed, or were shut down and not retired. */
  readonly nodes: { readonly alive: number; readonly expected: number };
  /** Instances. `healthy`: in service discovery. `expected` also counts those of hosts that were shut down and not retired. */
  readonly services: ReadonlyArray<{
    readonly name: string;
    readonly healthy: number;
    readonly expected: number;
    /** The part of `expected` that is on hosts that were shut down. */
    readonly stopped: number;
  }>;
}

export const problemsRpc = {
  /**
   * Only what the token may read. Fails with PERMISSION_DENIED if that is nothing, because an empty list means that all is well.
   * `ofServices`: only problems of the kind `service`.
   */
  'problems.list': call(z.object({ ofServices: z.boolean().optional() })).returns<ProblemList>(),
  /** `force-leave`: a failed or stopped node is no longer expected back, and its problems end. False for any other node. */
  'node.retire': call(z.object({ node: z.string().max(512), evenIfAlive: z.boolean().optional() })).returns<{
    isRetired: boolean;
    /** The node was enrolled, and has lost its certificate and its tokens. If it is alive, only with `evenIfAlive`. */
    isRevoked?: boolean;
  }>(),
  /** `leave`: the agent is about to leave for good. */
  'node.leaving': call(z.object({ node: z.string().max(512), nodeId: z.string() })).returns<Nothing>(),
};
