/**
 * A subscriber to `problem.*` and `alert.*`: applies the events to its own list of open problems, and says
 * when an event does not fit that list.
 */

import type { HealthEvent, ProblemEvidence } from '../../../proto/schema/event.ts';
import { listOpenProblems } from '../../../server/state/fsm/problems/list.ts';
import type { State } from '../../../server/state/fsm/state.ts';

export class ProblemSubscriber {
  /** The newest event of each open problem, by the offset of its `problem.opened`. */
  readonly open: Map<number, HealthEvent>;

  /** `opened` is what `/v1/events/problems` has answered. */
  constructor(opened: readonly HealthEvent[] = []) {
    this.open = new Map(opened.map((event) => [event.Offset, event]));
  }

  /** The open problems without the alerts. */
  problems(): HealthEvent[] {
    return [...this.open.values()].filter(({ Kind }) => Kind.startsWith('problem.'));
  }

  /** Returns what is wrong with the event, or ''. */
  apply(event: HealthEvent): string {
    const { Kind, Offset, Ref, From, To, Suppressed } = event;
    if (!/^(problem|alert)\./.test(Kind)) return '';
    if (Kind.endsWith('.opened')) {
      const isDouble = [...this.open.values()].some((other) => idOf(other) === idOf(event));
      this.open.set(Offset, event);
      return isDouble ? `event ${Offset} opens a problem that is open` : '';
    }
    const before = this.open.get(Ref);
    if (Kind.endsWith('.resolved')) this.open.delete(Ref);
    else this.open.set(Ref, event);
    if (before?.To !== From) return `event ${Offset} is from ${From}, but problem ${Ref} was ${before?.To}`;
    const [listed, earlier] = [event, before].map(
      ({ Evidence }) => (Evidence as ProblemEvidence).Affects?.length ?? 0,
    );
    return listed! <= earlier! && To === From && Suppressed === before.Suppressed
      ? `event ${Offset} changes nothing`
      : '';
  }

  /**
   * Compares the subscriber's list with the problems of the servers, and returns the first difference or ''.
   * The problem of a node or its check must count once it is past its start period. `isSuppressed` says what
   * notifications make of a problem, if that can be compared.
   */
  difference(
    state: Readonly<State>,
    clusterMs: number,
    isSuppressed: (problem: ReturnType<typeof listOpenProblems>[number]) => boolean | null = () => null,
  ): string {
    const unmatched = new Map(this.problems().map((event) => [idOf(event), event]));
    for (const problem of listOpenProblems(state, { clusterMs: 0 })) {
      if (problem.ended !== null) continue;
      const id = `problem ${problem.id}`;
      const { key, severity, kind, isStarting } = problem;
      const event = unmatched.get(id);
      unmatched.delete(id);
      if ((event !== undefined) !== state.announced.has(id))
        return `the subscriber and the servers disagree on whether ${key} counts`;
      if (event === undefined) {
        // A restored snapshot can hold a check that was deregistered during a silence. Like its notification,
        // it waits until it fails again.
        const wasRemovedSilenced = problem.paused === 'deregistered' && problem.isMarked;
        if (kind !== 'service' && !isStarting && !wasRemovedSilenced) return `${key} was not opened`;
      } else if (event.To !== severity) return `${key} is ${severity}, not ${event.To}`;
      // A problem keeps the text of its parent for a while after the parent has recovered.
      else if (
        event.Suppressed?.startsWith('parent') &&
        state.notify.problems.get(problem.id)!.releasedClusterMs! > clusterMs
      )
        continue;
      else if (isSuppressed(problem) === (event.Suppressed === ''))
        return `${key} has Suppressed "${event.Suppressed}", unlike its notifications`;
    }
    const [left] = unmatched.values();
    return left === undefined ? '' : `the problem of event ${left.Offset} has ended, but was not resolved`;
  }
}

function idOf({ Kind, Evidence }: HealthEvent): string {
  return `${Kind.split('.')[0]} ${(Evidence as ProblemEvidence).ID}`;
}
