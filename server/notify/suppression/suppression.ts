/**
 * Why an alert is not notified at this time. Its events are in the log in any case, and a receiver that got a failure is also
 * notified of its end.
 */
import { labelsOf } from '../../../proto/schema/check-labels.ts';
import { type Named, plannedOf } from '../../fsm/planned-suppression.ts';
import type { State } from '../../fsm/state.ts';
import { ackKey } from '../../fsm/tables/acknowledgements.ts';
import { causeOf } from './dependencies.ts';

export interface Suppression {
  readonly kind: 'silence' | 'maintenance' | 'dependency' | 'acknowledged';
  /** For people, such as `consequence of the failure of node router-1`. */
  readonly reason: string;
  /** Unix milliseconds; missing if the end is not known. Ask again then, or after an event. */
  readonly untilMs?: number;
  /** Of a dependency: the failure at the root, and whether a silence or maintenance applies to it. */
  readonly parent?: { readonly name: string; readonly isSilenced: boolean };
}

type Subject = Named & {
  readonly offset: number;
  /** Ids of the incidents in which the alert was notified. */
  readonly incidents?: readonly string[];
};

/** Null if the alert may be notified. `nowMs` is the wall clock in Unix milliseconds. */
export function suppressedBy(state: Readonly<State>, alert: Subject, nowMs: number): Suppression | null {
  return (
    plannedOf(state, alert, nowMs) ?? acknowledgementOf(state, alert) ?? dependencyOf(state, alert, nowMs)
  );
}

function acknowledgementOf({ acknowledgements }: Readonly<State>, alert: Subject): Suppression | null {
  const { node, check, incidents = [] } = alert;
  const found = [...incidents, ackKey({ incident: '', node, check })]
    .map((key) => acknowledgements.get(key))
    .find((each) => each !== undefined && alert.offset <= each.offset);
  return found === undefined ? null : { kind: 'acknowledged', reason: `taken by ${found.by}` };
}

function dependencyOf(state: Readonly<State>, alert: Subject, nowMs: number): Suppression | null {
  const cause = causeOf(state.catalog, alert);
  if (cause === null) return null;
  const { node, check } = cause;
  const row = state.catalog.check(node, check);
  const named = { node, check, service: row?.serviceId ?? '', name: row?.name ?? '', labels: labelsOf(row) };
  const name = check === '' ? `node ${node}` : `check ${check} on ${node}`;
  return {
    kind: 'dependency',
    reason: `consequence of ${check === '' ? 'the failure of ' : ''}${name}`,
    parent: { name, isSilenced: plannedOf(state, named, nowMs) !== null },
  };
}
