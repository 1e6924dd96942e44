/**
 * Refuses event filters with a value that no event can have. A subscriber with such a filter would wait for
 * ever without a word, and its owner would believe that nothing has failed.
 */
import { ExpectedError } from '../errors.ts';
import type { EventFilter } from '../rpc/rpc.ts';
import { checkStatuses, eventCauses, eventKinds, isAboutProblem } from '../schema/constants.ts';
import type { EventKind } from '../schema/event.ts';
import { eventFields, kindsOf } from './event-filter.ts';
import { canMatch, type Expression, parseFilter } from './filter.ts';

/** The values that `To` can have in each kind of event. It is always '' in the kinds that are not listed. */
const statusesOfKind: Partial<Record<EventKind, readonly string[]>> = {
  'alert.opened': ['warning', 'critical'],
  'alert.changed': ['warning', 'critical'],
  'alert.resolved': ['passing'],
  'problem.opened': ['warning', 'critical'],
  'problem.changed': ['warning', 'critical'],
  'problem.resolved': ['passing'],
  'node.joined': ['alive'],
  'node.failed': ['failed'],
  'node.recovered': ['alive'],
  'node.left': ['left'],
  'node.updated': ['alive', 'failed', 'left'],
  'check.added': checkStatuses,
  'check.updated': checkStatuses,
  'check.changed': checkStatuses,
  'service.changed': ['passing', 'critical'],
  'maintenance.started': ['maintenance'],
  'outage.started': ['outage'],
};

/** The kinds whose events can have a `Service`, and those that can also have a `Check`. */
const kindsWithService = /^(alert|problem|check|service|maintenance|incident|note|repair|silence)\./;
const kindsWithCheck = /^(alert|problem|check|maintenance|incident|repair|silence)\./;

const everyStatus = ['', ...new Set(Object.values(statusesOfKind).flat())];

/**
 * The values that the fields can have in the events of one kind with one `To`. A field that is not listed can
 * have any value.
 */
type Possible = Readonly<Record<string, readonly string[]>>;

export const possibleEvents = eventKinds.flatMap((kind) =>
  (statusesOfKind[kind] ?? ['']).map((status): Possible => {
    const isProblem = isAboutProblem(kind);
    const fromOfProblem = kind.endsWith('.opened') ? [''] : ['warning', 'critical'];
    return {
      Kind: [kind],
      To: [status],
      From: isProblem ? fromOfProblem : everyStatus,
      Cause: isProblem ? [''] : eventCauses,
      ...(!kindsWithService.test(kind) && { Service: [''], ServiceName: [''] }),
      ...(!kindsWithCheck.test(kind) && { Check: [''] }),
    };
  }),
);

const advice = "To receive every problem and its end, select the kind 'problem.*' without a status";

/**
 * Throws BAD_REQUEST, with the values that are possible, if one value of the filter can never match, or if
 * its parts exclude each other. The filter must compile. Names of nodes, services and checks are not looked
 * up, because these may be added later.
 */
export function requirePossibleMatch(filter: EventFilter): void {
  const kinds = new Set(filter.kinds.length === 0 ? eventKinds : filter.kinds.flatMap(kindsOf));
  const noEvent =
    filter.kinds.length === 0 ? 'no event' : `no event of the kind ${filter.kinds.join(' or ')}`;
  const ofKinds = possibleEvents.filter((event) => kinds.has(event.Kind![0]!));
  for (const status of filter.statuses) {
    if (!ofKinds.some((event) => event.To!.includes(status)))
      refuse(
        `Invalid status: ${noEvent} changes to ${quoted(status)}${valuesText(ofKinds, 'To')}. ${advice}`,
      );
  }

  let selected = ofKinds.filter(
    (event) => filter.statuses.length === 0 || filter.statuses.includes(event.To![0]!),
  );
  const lists = [
    ['service', filter.services, 'Service'],
    ['tag', filter.tags, 'Service'],
    // The check '' selects the events without a check.
    ['check', filter.checks.includes('') ? [] : filter.checks, 'Check'],
    ['label', filter.labels, 'Check'],
  ] as const;
  for (const [name, values, field] of lists) {
    if (values.length === 0) continue;
    if (values.includes('')) refuse(`Invalid ${name}: it is empty`);
    selected = selected.filter((event) => event[field] === undefined);
    const withStatus = filter.statuses.length === 0 ? '' : ` with the status ${filter.statuses.join(' or ')}`;
    if (selected.length === 0)
      refuse(
        `Invalid ${name}: ${noEvent}${withStatus} has a ${name}. Leave out the ${name}, or select other kinds`,
      );
  }
  if (filter.sites?.includes('')) refuse('Invalid site: it is empty');
  const labels = [...new Set(filter.labels)];
  if (new Set(labels.map((label) => label.split('=', 1)[0])).size < labels.length)
    refuse('Invalid label: a check must have all the labels, and one label cannot have two values');

  const expression = parseFilter(filter.expression, eventFields);
  for (const part of conditionsOf(expression)) {
    const { field, operator, isNegated, value } = part.condition;
    const name = field.path.join('.');
    const isEquality = operator === '==' && !isNegated;
    if (name === 'Suppressed' && isEquality && !/^$|^(maintenance|silence|parent): /.test(value)) {
      refuse(
        `Invalid filter: Suppressed is never ${quoted(value)}. Use Suppressed == "" for what is not suppressed, or Suppressed matches "^maintenance"`,
      );
    }
    if (selected.some((event) => canMatch(part, event))) continue;
    const never = isEquality ? 'is never' : 'never meets its condition with';
    refuse(
      `Invalid filter: ${name} ${never} ${quoted(value)} in the selected events${valuesText(selected, name)}`,
    );
  }
  if (!selected.some((event) => canMatch(expression, event)))
    refuse('Invalid filter: no event meets all its conditions at once. Use "or" for alternatives');
}

/** Returns the comparisons in an expression, except those under `not`. */
function conditionsOf(expression: Expression): Array<Extract<Expression, { kind: 'condition' }>> {
  if (expression.kind === 'not') return [];
  return expression.kind === 'condition' ? [expression] : expression.parts.flatMap(conditionsOf);
}

/**
 * Returns the end of an error message that lists the values of a field, or '' if the field is always empty.
 */
function valuesText(events: readonly Possible[], field: string): string {
  const values = new Set(events.flatMap((event) => event[field] ?? []).filter((value) => value !== ''));
  return values.size === 0 ? '' : `; possible are ${[...values].join(', ')}`;
}

function quoted(value: string): string {
  return `"${value.slice(0, 100)}"`;
}

export function refuse(message: string): never {
  throw new ExpectedError('BAD_REQUEST', message);
}
