/** Counts problems and describes them in text. The servers and `rollcall problems` share this code. */
import type { ProblemCounts } from './schema/lists.ts';
import type { ListedProblem } from './schema/rpc/problems.ts';

/**
 * Whether a problem needs no action right now, because the affected node, service or check is starting, stopping,
 * silenced or in maintenance. The answer follows from the `problem.*` events, so that subscribers and lists agree.
 */
export function isExpectedProblem({ openedOffset, suppressed }: ListedProblem): boolean {
  return openedOffset === 0 || suppressed.startsWith('silence:') || suppressed.startsWith('maintenance:');
}

export interface CountedProblem {
  readonly ID: string;
  readonly Kind: string;
  readonly Severity: string;
  readonly Causes: readonly string[];
  readonly Expected: boolean;
}

export interface CountedList {
  /** The problems, sorted with critical problems before warnings. */
  readonly Problems: readonly CountedProblem[];
  readonly Nodes: ProblemCounts['Nodes'];
  readonly Services: ReadonlyArray<{ readonly Healthy: number; readonly Expected: number }>;
}

export function countProblems({ Problems, Nodes, Services }: CountedList): ProblemCounts {
  const open = Problems.filter(({ Expected }) => !Expected);
  const Open = countUncaused(open);
  return {
    Open,
    Caused: open.length - Open,
    Services: open.filter(({ Kind }) => Kind === 'service').length,
    Expected: countUncaused(Problems.filter(({ Expected }) => Expected)),
    Severity: open[0]?.Severity ?? '',
    UnhealthyInstances: Services.reduce((sum, { Healthy, Expected }) => sum + Expected - Healthy, 0),
    Nodes,
  };
}

/**
 * Counts the problems that are not caused by another problem in the list. For example, a failed node and the service
 * that failed because of it count as one.
 */
function countUncaused(problems: readonly CountedProblem[]): number {
  const ids = new Set(problems.map(({ ID }) => ID));
  return problems.filter(({ Causes }) => !Causes.some((id) => ids.has(id))).length;
}

export interface Notifications {
  readonly Notified: readonly string[];
  readonly Withheld: { readonly Reason: string; readonly Text: string } | null;
  readonly AcknowledgedBy: string;
}

export function notificationsJson({ notified, withheld, acknowledgedBy }: ListedProblem): Notifications {
  return {
    Notified: notified,
    Withheld: withheld && { Reason: withheld.reason, Text: withheld.text },
    AcknowledgedBy: acknowledgedBy,
  };
}

/** Returns a sentence that says who was notified of a problem, or why nobody was. */
export function notifiedText({ Notified, Withheld, AcknowledgedBy }: Notifications): string {
  const reason = Withheld === null || Withheld.Reason === 'acknowledged' ? '' : Withheld.Text;
  const parts =
    Notified.length > 0
      ? [`Notified ${Notified.join(', ')}`, reason]
      : [`Not notified${reason && `: ${reason}`}`];
  return [...parts, AcknowledgedBy && `acknowledged by ${AcknowledgedBy}`].filter(Boolean).join('; ');
}
