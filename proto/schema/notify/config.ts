/** The `notify` block as the servers use it: with all defaults filled in, and durations in milliseconds. */
import type { RouteHours } from './hours.ts';
import type { ReceiverConfig } from './receivers.ts';

export type Severity = 'critical' | 'warning';

/**
 * The conditions by which a notification route selects problems. The lists are patterns for
 * `matchesPatterns`.
 */
export interface RouteMatch {
  /** Kinds of problem to match: `check`, `node` or `service`. */
  readonly kind?: readonly string[];
  readonly node?: readonly string[];
  readonly site?: readonly string[];
  /** Id or name of a service. */
  readonly service?: readonly string[];
  /** Id or name of a check. */
  readonly check?: readonly string[];
  readonly tag?: readonly string[];
  readonly severity?: readonly string[];
  readonly datacenter?: readonly string[];
  readonly labels?: Readonly<Record<string, readonly string[]>>;
  readonly meta?: Readonly<Record<string, readonly string[]>>;
}

/** As the `receiver` of a route, this chooses silence, unless a receiver has that name. */
export const nobody = 'nobody';

export interface RouteConfig {
  /** A written route without receivers sends to nobody. */
  readonly receivers: readonly string[];
  /** Only a default route has this: the receivers that it also notifies if a definition names them. */
  readonly nameable?: readonly string[];
  /** The `receivers` of a default route that get only what no written route takes. */
  readonly ofRest?: readonly string[];
  /** Set for a default route that applies only to what no earlier route sends to anybody. */
  readonly isLastResort?: true;
  /** The days and hours in which the route applies, or null if it always applies. */
  readonly hours: RouteHours | null;
  readonly match: RouteMatch;
  /** How long a problem must last before it is notified. Null means the default for the kind of problem. */
  readonly delayMs: number | null;
  /**
   * The fields and labels by which problems are grouped: problems with the same values are notified together,
   * as one incident. Null means a separate incident for each node and check.
   */
  readonly group: readonly string[] | null;
  readonly groupWaitMs: number;
  readonly groupIntervalMs: number;
  /** Interval at which the notification is repeated, or null if it is not repeated. */
  readonly repeatMs: number | null;
  /** Without `repeatMs`: the receivers to which a critical problem is repeated, each with its interval. */
  readonly reminders?: ReadonlyArray<readonly [receiver: string, intervalMs: number]>;
  readonly resolved: boolean;
  /** Whether to send only one notification while a check is flapping. If false, every change is notified. */
  readonly flapping: boolean;
  /**
   * Additional receivers to notify if nobody has acknowledged the problem after `afterMs`, or null for no
   * escalation.
   */
  readonly escalation: { readonly afterMs: number; readonly receivers: readonly string[] } | null;
}

/**
 * What a receiver gets without being named by a route or a definition:
 *
 * - `defaults`: the default routes, and the warnings about the servers.
 * - `serverWarnings`: only these warnings. This is the choice for a receiver that came with routes for all
 *   critical problems, and for one that got these warnings before its choice was stored.
 * - `nothing`.
 * - `open`: nothing, because nobody has chosen. Only a server that starts with a further receiver accepts that.
 */
export type Choice = 'defaults' | 'serverWarnings' | 'nothing' | 'open';
/** By the name of the receiver, in the order of the receivers. */
export type Choices = ReadonlyMap<string, Choice>;

export interface NotifyConfig {
  /** Address of the web page, without a slash at the end; '' if there is none. */
  readonly pageUrl: string;
  readonly receivers: readonly ReceiverConfig[];
  /** Set if the stored choices differ from those that the rules imply. Read it with `choicesOf`. */
  readonly choices?: Choices;
  /** The configured routes, followed by the default routes. */
  readonly routes: readonly RouteConfig[];
  /** Set if no routes are configured. */
  readonly hasDefaultRoutes?: true;
  /** The setting `warnings_after` in milliseconds, or `never`. Absent for the default. */
  readonly warningsAfterMs?: number | 'never';
  readonly templates: { readonly title?: string; readonly text?: string };
  /** Time zone of the times in titles and texts. Absent for the default, UTC. */
  readonly timezone?: string;
  readonly outage: OutageConfig;
  readonly heartbeat: { readonly url: string; readonly intervalMs: number } | null;
  /** Receivers that the servers notify directly when they have lost their quorum. */
  readonly onQuorumLoss: readonly string[];
  /** Set if `on_quorum_loss` is written. */
  readonly hasQuorumList?: true;
}

/** How many failures must happen at about the same time to be notified together as one outage. */
export interface OutageConfig {
  /**
   * Share (0 to 1) of the nodes in a datacenter, or of the checks with one tag, that must fail for an outage.
   */
  readonly share: number;
  /** Minimum number of failures for an outage, regardless of the share. */
  readonly min: number;
  readonly withinMs: number;
}
