import { ruleOf } from '../../state/fsm/former-rules.ts';
import type { Incident, ToldAlert } from '../../state/fsm/notify/incidents.ts';
import { deliveryOf, isOnlyElsewhere } from '../../state/fsm/notify/receipts.ts';
import { withReceipts } from '../../state/fsm/notify/table.ts';
import type { State } from '../../state/fsm/state.ts';
import { eventLogReceiver } from '../notification.ts';

/** Within this time, a new destination gets the open problems that a route sends to it. */
const movingMs = 10_000;

/**
 * Returns the open critical alerts of the receiver `name` that no receiver has got, and that none that works
 * is about to get. `broken` are all receivers that take nothing.
 */
export function missedBy(
  state: Readonly<State>,
  name: string,
  broken: readonly string[],
  clusterMs: number,
): ToldAlert[] {
  const { incidents, receivers } = ruleOf(state, withReceipts)(state.notify);
  const isCritical = (told: ToldAlert) =>
    told.severity === 'critical' && (told.current === 'critical' || told.flapping !== 'no');
  const isHeard = (incident: Incident, told: ToldAlert) => {
    const record = receivers.get(incident.receiver);
    if (broken.includes(incident.receiver)) return deliveryOf(incident, told, record) === 'accepted';
    // Nobody may read a former destination any more.
    return !isOnlyElsewhere(incident, told, record) || clusterMs < (record?.changedClusterMs ?? 0) + movingMs;
  };
  // What only a former destination has got is not due at the new one, as during a silence.
  const isOwed = (incident: Incident, told: ToldAlert) =>
    deliveryOf(incident, told, receivers.get(name)) !== 'elsewhere';
  const open = [...incidents.values()].filter(
    ({ receiver, hasEnded }) => receiver !== eventLogReceiver && !hasEnded,
  );
  const heard = new Set(
    open.flatMap((incident) =>
      incident.alerts.filter((told) => isCritical(told) && isHeard(incident, told)).map(({ key }) => key),
    ),
  );
  const missed = open
    .flatMap((each) => (each.receiver === name ? each.alerts.filter((told) => isOwed(each, told)) : []))
    .filter((told) => isCritical(told) && !heard.has(told.key));
  // The first hosts of a mass failure are in two incidents.
  return [...new Map(missed.map((told) => [told.key, told])).values()];
}
