/**
 * Refuses event filters with a value that no event can have. A subscriber with such a filter would wait for ever without a word, and its
 * owner would believe that nothing has failed.
 */
import { ExpectedError } from '../errors.ts';
import type { EventFilter } from '../rpc.ts';
import { checkStatuses, eventKinds, kindsWithoutProblems } from '../schema/constants.ts';
import type { EventKind } from '../schema/event.ts';
import { eventFields, kindsOf } from './event-filter.ts';
import { type Expression, parseFilter } from './filter.ts';

/** The values that `To` can have in each kind of event. It is always '' in the kinds that are not listed. */
const statusesOfKind: Partial<Record<EventKind, readonly string[]>> = {
  'problem.opened': ['warning', 'critical'],
  'problem.changed': ['warning', 'critical'],
  'problem.resolved': ['passing'],
  'node.joined': ['alive'],
  'node.failed': ['failed'],
  'node.recovered': ['alive'],
  'node.left': ['left'],
  'check.added': checkStatuses,
  'check.changed': checkStatuses,
  'service.changed': ['passing', 'critical'],
  'maintenance.started': ['maintenance'],
  'outage.started': ['outage'],
};

/** The kinds whose events can have a `Service`, and those that can also have a `Check`. */
const kindsWithService = /^(problem|check|service|maintenance|incident)\./;
const kindsWithCheck = /^(problem|check|maintenance|incident)\./;

const advice = "To hear of every failure and its end, select the kind 'problem.*' without a status";

/** Throws BAD_REQUEST, with the values that are possible, if a part of the filter can never match. The filter must compile. */
export function requirePossibleMatch(filter: EventFilter): void {
  const kinds = filter.kinds.length === 0 ? eventKinds : (filter.kinds.flatMap(kindsOf) as EventKind[]);
  // `rollcall events` selects all of these kinds by itself, so a list of them would only confuse its user.
  const isAnyKind =
    filter.kinds.length === 0 || kindsWithoutProblems.every((kind) => filter.kinds.includes(kind));
  const noEvent = isAnyKind ? 'no event' : `no event of the kind ${filter.kinds.join(' or ')}`;
  const statuses = new Set(kinds.flatMap((kind) => statusesOfKind[kind] ?? []));
  const requireStatus = (status: string) => {
    if (status === '' || statuses.has(status)) return;
    const possible = statuses.size === 0 ? '' : `; possible are ${[...statuses].join(', ')}`;
    refuse(`Invalid status: ${noEvent} changes to "${status.slice(0, 100)}"${possible}. ${advice}`);
  };
  filter.statuses.forEach(requireStatus);

  const lists = [
    ['service', filter.services, kindsWithService],
    ['tag', filter.tags, kindsWithService],
    ['check', filter.checks, kindsWithCheck],
    ['label', filter.labels, kindsWithCheck],
  ] as const;
  for (const [name, values, having] of lists) {
    if (values.length > 0 && !kinds.some((kind) => having.test(kind)))
      refuse(`Invalid ${name}: ${noEvent} has a ${name}. Leave out the ${name}, or select other kinds`);
  }

  for (const [field, value] of equalities(parseFilter(filter.expression, eventFields))) {
    if (field === 'To') requireStatus(value);
    if (field === 'Kind' && !kinds.includes(value as EventKind))
      refuse(`Invalid filter: Kind is never "${value.slice(0, 100)}"; possible are ${kinds.join(', ')}`);
  }
}

/** Returns the field and the value of each `FIELD == VALUE` in an expression, except those under `not`. */
function equalities(expression: Expression): Array<readonly [field: string, value: string]> {
  if (expression.kind === 'not') return [];
  if (expression.kind !== 'condition') return expression.parts.flatMap(equalities);
  const { field, operator, isNegated, value } = expression.condition;
  return operator === '==' && !isNegated ? [[field.path.join('.'), value]] : [];
}

function refuse(message: string): never {
  throw new ExpectedError('BAD_REQUEST', message);
}
