import { ruleOf } from '../../state/fsm/former-rules.ts';
import type { Incident, ToldAlert } from '../../state/fsm/notify/incidents.ts';
import { deliveryOf } from '../../state/fsm/notify/receipts.ts';
import { withReceipts } from '../../state/fsm/notify/table.ts';
import type { State } from '../../state/fsm/state.ts';
import { eventLogReceiver } from '../notification.ts';

/**
 * Returns the open critical alerts of the receiver `name` that no receiver has got, and that none that works
 * is about to get. `broken` are all receivers that take nothing.
 */
export function missedBy(state: Readonly<State>, name: string, broken: readonly string[]): ToldAlert[] {
  const { incidents, receivers } = ruleOf(state, withReceipts)(state.notify);
  const isCritical = (told: ToldAlert) =>
    told.severity === 'critical' && (told.current === 'critical' || told.flapping !== 'no');
  const isHeard = (incident: Incident, told: ToldAlert) =>
    !broken.includes(incident.receiver) ||
    deliveryOf(incident, told, receivers.get(incident.receiver)) === 'accepted';
  const open = [...incidents.values()].filter(
    ({ receiver, hasEnded }) => receiver !== eventLogReceiver && !hasEnded,
  );
  const heard = new Set(
    open.flatMap((incident) =>
      incident.alerts.filter((told) => isCritical(told) && isHeard(incident, told)).map(({ key }) => key),
    ),
  );
  const missed = open
    .flatMap(({ receiver, alerts }) => (receiver === name ? alerts : []))
    .filter((told) => isCritical(told) && !heard.has(told.key));
  // The first hosts of a mass failure are in two incidents.
  return [...new Map(missed.map((told) => [told.key, told])).values()];
}
