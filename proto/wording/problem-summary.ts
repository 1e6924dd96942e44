/** Counts problems and describes them in text. The servers and `rollcall problems` share this code. */
import type { ProblemCounts } from '../schema/lists.ts';
import type { ListedAcknowledgement, ListedProblem } from '../schema/rpc/problems.ts';
import { acknowledgementText, type ShownAcknowledgement } from './acknowledgements.ts';

export interface CountedProblem {
  readonly ID: string;
  readonly Kind: string;
  readonly Node: string;
  readonly Severity: string;
  readonly ServiceName: string;
  readonly Causes: readonly string[];
  readonly Expected: boolean;
  /** True for a flapping problem while it passes. */
  readonly Passing?: boolean | undefined;
  readonly Withheld?: { readonly Reason: string } | null;
}

export interface CountedList {
  /** The problems, sorted with critical problems before warnings. */
  readonly Problems: readonly CountedProblem[];
  readonly Nodes: ProblemCounts['Nodes'];
  readonly Services: ReadonlyArray<{ readonly Healthy: number; readonly Expected: number }>;
}

export function countProblems({ Problems, Nodes, Services }: CountedList): ProblemCounts {
  const open = Problems.filter(({ Expected }) => !Expected);
  const expected = combineProblems(Problems.filter(({ Expected }) => Expected));
  const ExpectedReasons: Record<string, number> = {};
  for (const { problem } of expected) {
    const reason = problem.Withheld?.Reason ?? '';
    ExpectedReasons[reason] = (ExpectedReasons[reason] ?? 0) + 1;
  }
  const entries = combineProblems(open);
  const Unrouted = entries.filter(isUnrouted).length;
  return {
    Open: entries.length,
    ...(Unrouted > 0 && { Unrouted }),
    Expected: expected.length,
    ...(expected.length > 0 && { ExpectedReasons }),
    Severity: open[0]?.Severity ?? '',
    UnhealthyInstances: Services.reduce((sum, { Healthy, Expected }) => sum + Expected - Healthy, 0),
    Nodes,
  };
}

/** A failure is notified if a route matches any of its problems, such as the service but not its check. */
function isUnrouted({ problem, related }: CombinedProblem<CountedProblem>): boolean {
  const reasons = [problem, ...related].map(({ Withheld }) => Withheld?.Reason);
  return (
    reasons.includes('no_route') && reasons.every((reason) => reason === 'no_route' || reason === 'parent')
  );
}

/**
 * One failure as people see and count it. It can consist of several of the problems that the servers track.
 */
export interface CombinedProblem<Problem> {
  readonly problem: Problem;
  /**
   * For a service: its critical checks. For a node or a check: the services that fail because of it. For a
   * root also the failures that it has caused.
   */
  readonly related: readonly Problem[];
}

/**
 * Groups the problems that belong to one failure into one entry, so that the web page and `rollcall problems`
 * show and count each failure once. The entries keep the order of `problems`.
 *
 * - A service whose check is critical on three hosts is one entry: the service, with the three checks in
 *   `related`.
 * - A failed host that takes three services down is one entry: the host, with the three services in
 *   `related`. The same applies to a failing check of the host. A service that also has a critical check of
 *   its own keeps its own entry.
 * - The checks of a failed host belong to that host, also if they failed first. Their results are old.
 * - A root, such as a failed site or a database, is one entry with all that it has caused in `related`.
 */
export function combineProblems<Problem extends CountedProblem>(
  problems: readonly Problem[],
): CombinedProblem<Problem>[] {
  const services = new Map(
    problems.filter(({ Kind }) => Kind === 'service').map((service) => [service.ServiceName, service]),
  );
  const byId = new Map(problems.map((problem) => [problem.ID, problem]));
  const entries = new Map(problems.map((problem) => [problem, { problem, related: [] as Problem[] }]));
  const hosts = new Map(
    problems.flatMap((each) => (each.Kind === 'node' && !each.Passing ? [[each.Node, each]] : [])),
  );
  const rootOf = (problem: Problem) =>
    (problem.Kind === 'service' ? undefined : byId.get(problem.Causes[0] ?? '')) ??
    (problem.Kind === 'check' ? hosts.get(problem.Node) : undefined) ??
    problem;
  const entriesById = new Map<string, { related: Problem[] }>();
  for (const problem of problems) {
    // Follow two steps, in case the cause is a site that has a cause too.
    const root = rootOf(rootOf(problem));
    const isOfService = root.Kind === 'check' && root.Severity === 'critical';
    const entry =
      entries.get((isOfService && services.get(root.ServiceName)) || root) ?? entries.get(problem)!;
    if (entry.problem !== problem) {
      entry.related.push(problem);
      entries.delete(problem);
    }
    entriesById.set(problem.ID, entry);
  }
  for (const service of services.values()) {
    if (entries.get(service)!.related.length > 0) continue;
    const causes = [...new Set(service.Causes.flatMap((id) => entriesById.get(id) ?? []))];
    for (const cause of causes) cause.related.push(service);
    if (causes.length > 0) entries.delete(service);
  }
  // The page takes the first of them for the cause of a service, so what depends on that service comes last.
  for (const service of services.values())
    entries.get(service)?.related.sort((a, b) => Number(a.Causes.length > 0) - Number(b.Causes.length > 0));
  return [...entries.values()];
}

export interface Notifications {
  readonly Notified: readonly string[];
  readonly Withheld: { readonly Reason: string; readonly Text: string } | null;
  readonly AcknowledgedBy: string;
  readonly Comment?: string;
  readonly Acknowledgements?: readonly ShownAcknowledgement[];
}

export function acknowledgementJson({ by, comment, receiver }: ListedAcknowledgement): ShownAcknowledgement {
  return { By: by, ...(comment && { Comment: comment }), ...(receiver && { Receiver: receiver }) };
}

/** Returns all acknowledgements of a problem. During an upgrade, an older server names only one. */
export function acknowledgementsIn({
  Acknowledgements,
  AcknowledgedBy,
  Comment,
}: Notifications): readonly ShownAcknowledgement[] {
  return Acknowledgements ?? (AcknowledgedBy ? [{ By: AcknowledgedBy, ...(Comment && { Comment }) }] : []);
}

export function notificationsJson({
  notified,
  withheld,
  acknowledgedBy,
  comment,
  acknowledgements,
}: ListedProblem): Notifications {
  return {
    Notified: notified,
    Withheld: withheld && { Reason: withheld.reason, Text: withheld.text },
    AcknowledgedBy: acknowledgedBy,
    ...(comment !== undefined && { Comment: comment }),
    ...(acknowledgements && { Acknowledgements: acknowledgements.map(acknowledgementJson) }),
  };
}

/** Returns a sentence that says who was notified of a problem or why nobody was, and who has acknowledged it. */
export function notifiedText(problem: Notifications): string {
  const given = acknowledgementsIn(problem).map((each) => `acknowledged by ${acknowledgementText(each)}`);
  return [receiversText(problem), ...given].join('; ');
}

/** Like `notifiedText`, without the acknowledgements. */
export function receiversText({ Notified, Withheld }: Notifications): string {
  const reason = Withheld === null || Withheld.Reason === 'acknowledged' ? '' : Withheld.Text;
  const isPeriod = /^(silence|maintenance|start period): /.test(reason);
  const why = reason && (isPeriod ? ` during the ${reason}` : `: ${reason}`);
  const notYet = Withheld?.Reason === 'delay' ? reason : `Not notified${why}`;
  const parts = Notified.length > 0 ? [`Notified ${Notified.join(', ')}`, reason] : [notYet];
  return parts.filter(Boolean).join('; ');
}
