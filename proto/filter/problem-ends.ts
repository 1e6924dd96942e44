/**
 * Makes sure that a subscriber that has received the beginning of a problem or alert also receives its end.
 * For example, with `status=critical` the subscriber gets the `problem.resolved` of each problem that has
 * been critical, although its status is `passing`.
 */
import type { EventFilter } from '../rpc/rpc.ts';
import { earlierStatesMax, eventKinds, isAboutProblem } from '../schema/constants.ts';
import type { EventKind, HealthEvent, ProblemEvidence } from '../schema/event.ts';
import {
  compileEventFilter,
  eventFields,
  kindsOf,
  type LabelLookup,
  type ServiceLookup,
  type SiteLookup,
} from './event-filter.ts';
import { canMatch, conditionsIn, parseFilter } from './filter.ts';
import { compileLeaving } from './listed-rows.ts';
import { possibleEvents, refuse } from './possible-events.ts';
import { RegexEffort } from './regex.ts';

/**
 * Compiles the filter of a subscription as `compileEventFilter` does, but also selects the end of what has
 * matched earlier: of a problem, and of a node, service or check that no longer matches. The end carries what
 * is needed to tell, so the result is the same after a reconnect.
 */
export function compileSubscription(
  ...args: Parameters<typeof compileWithProblemEnds>
): (event: HealthEvent) => boolean {
  const matches = compileWithProblemEnds(...args);
  const isLeaving = compileLeaving(args[0]);
  return isLeaving === null ? matches : (event) => matches(event) || isLeaving(event);
}

function compileWithProblemEnds(
  filter: EventFilter,
  serviceOf: ServiceLookup,
  labelsOf?: LabelLookup,
  siteOf?: SiteLookup,
): (event: HealthEvent) => boolean {
  const effort = new RegexEffort();
  const matches = compileEventFilter(filter, serviceOf, labelsOf, siteOf, effort);
  if (filter.statuses.length === 0 && filter.expression === '') return matches;
  const hasNames = compileEventFilter(
    { ...filter, statuses: [], expression: '' },
    serviceOf,
    labelsOf,
    siteOf,
  );
  const expression = parseFilter(filter.expression, eventFields);
  return (event) => {
    // One limit covers the event and its earlier states, because they are all tested without a pause.
    effort.reset();
    if (matches(event)) return true;
    if (!isAboutProblem(event.Kind) || event.To !== 'passing' || !hasNames(event)) return false;
    const { Earlier = [] } = event.Evidence as ProblemEvidence;
    // Some states are unknown. An end too many is better than a ticket that stays open.
    if (Earlier.length === earlierStatesMax) return canMatch(expression, namesOf(event));
    return earlierEvents(event, Earlier).some(matches);
  };
}

function namesOf({ Kind, Node, Service, ServiceName, Check }: HealthEvent) {
  return { Kind: [Kind], Node: [Node], Service: [Service], ServiceName: [ServiceName], Check: [Check] };
}

/**
 * Rebuilds what a subscriber can have got before `end`. One that starts from the open problems gets any state
 * as a beginning.
 */
function earlierEvents(end: HealthEvent, earlier: NonNullable<ProblemEvidence['Earlier']>): HealthEvent[] {
  const states = [...earlier, { To: end.From, Suppressed: end.Suppressed ?? '' }];
  const kindOf = (step: string) => end.Kind.replace('resolved', step) as EventKind;
  return states.flatMap((state) => [
    { ...end, ...state, Kind: kindOf('opened'), From: '' },
    ...earlier.map(({ To }) => ({ ...end, ...state, Kind: kindOf('changed'), From: To })),
  ]);
}

/** The fields whose earlier values the end of a problem does not have. */
const changingFields = ['Offset', 'Time', 'ObservedAt', 'Output', 'Title', 'Ref', 'Life'];

/**
 * Throws BAD_REQUEST if a subscription with this filter could receive the beginning of a problem or alert
 * without its end.
 */
export function requireProblemEnds(filter: EventFilter): void {
  const kinds: readonly string[] = filter.kinds.length === 0 ? eventKinds : filter.kinds.flatMap(kindsOf);
  const expression = parseFilter(filter.expression, eventFields);
  const changing = conditionsIn(expression).find(({ field }) => changingFields.includes(field))?.field;
  for (const event of possibleEvents) {
    const [kind, status] = [event.Kind![0]!, event.To![0]!];
    if (!kind.endsWith('.opened') || !kinds.includes(kind) || !canMatch(expression, event)) continue;
    if (filter.statuses.length > 0 && !filter.statuses.includes(status)) continue;
    const end = kind.replace('opened', 'resolved');
    if (!kinds.includes(end) || !canMatch(expression, { Kind: [end] }))
      refuse(
        `Invalid kind: with ${kind} but without ${end}, the subscriber would never learn that a problem is over. Select '${kind.replace('opened', '*')}'`,
      );
    if (changing !== undefined)
      refuse(
        `Invalid filter: ${changing} differs between ${kind} and ${end}, so the subscriber could miss that a problem is over. Filter by names, To or Suppressed, or select other kinds, such as 'check.*'`,
      );
  }
}
