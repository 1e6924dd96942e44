/** Writes the routes that tell each receiver about the same monitors as in Kuma. */
import { type ReceiverConfig, type Route, warningRoutesTo } from '../../../proto/schema/notify/settings.ts';
import type { ConvertedMonitor } from './monitors.ts';
import type { ConvertedReceiver } from './receivers.ts';
import type { Kuma } from './schema.ts';
import { duration } from './values.ts';

interface Routed extends ConvertedMonitor {
  /** The seconds between reminders, or 0 for none, by the id of each notification of the monitor. */
  readonly told: Map<number, number>;
}

/**
 * Takes the monitors and receivers that are in the file. Returns undefined if all monitors have the same
 * receivers. Adds a note to each monitor and receiver for which the notifications change.
 */
export function routesOf(
  kuma: Kuma,
  converted: readonly ConvertedMonitor[],
  receivers: readonly ConvertedReceiver[],
): Route[] | undefined {
  if (receivers.length === 0) return undefined;
  const marked = receivers.filter(({ isDefault }) => isDefault);
  const defaults = marked.length > 0 ? marked : receivers;
  const monitors = converted.map((monitor) => ({ ...monitor, told: notificationsOf(monitor, kuma) }));
  for (const { told, notes } of monitors) {
    if (told.size === 0 || receivers.some(({ id }) => told.has(id))) continue;
    const names = defaults.map(({ name }) => name).join(', ');
    notes.push(`Its notifications are left out, so its failures go to ${names}. Add a receiver and a route.`);
    for (const { id } of defaults) told.set(id, 0);
  }
  const isSame = receivers.every(({ id }) => new Set(monitors.map(({ told }) => told.has(id))).size <= 1);
  for (const { id, notes } of receivers) {
    if (!monitors.some(({ told }) => told.has(id)))
      notes.push(
        `No converted monitor uses it, but it gets ${isSame ? 'all failures' : 'other messages'}. If it is not needed, remove it and its routes from the file.`,
      );
  }
  for (const { told, notes } of monitors) {
    if (isSame && [...told.values()].some(Boolean))
      notes.push(
        'Its notification is not resent. For reminders, copy the default routes from docs/reference/notifications.md, and add repeat.',
      );
    if (!isSame && told.size === 0)
      notes.push(
        'As in Kuma, nobody is told when it is down. To change that, remove its name from the routes.',
      );
  }
  if (isSame) return undefined;
  return [
    ...receivers.flatMap((receiver) => routesTo(receiver, defaults.includes(receiver), monitors)),
    ...warningRoutesTo(receivers.map(({ keys }) => keys as ReceiverConfig)),
  ].filter(({ receiver }) => receiver.length > 0);
}

/** A group notifies when one of its monitors is down, unless the group is paused. */
function notificationsOf({ withGroups }: ConvertedMonitor, kuma: Kuma): Routed['told'] {
  const told: Routed['told'] = new Map();
  for (const { id, active, resend_interval, interval } of withGroups) {
    if (!active) break;
    for (const { monitor_id, notification_id } of kuma.monitor_notification) {
      if (monitor_id === id && !told.get(notification_id))
        told.set(notification_id, resend_interval * interval);
    }
  }
  return told;
}

function routesTo(
  { id, name: receiver }: ConvertedReceiver,
  isDefault: boolean,
  monitors: readonly Routed[],
): Route[] {
  const withRepeat = (seconds?: number) => monitors.filter(({ told }) => told.get(id) === seconds);
  const severity = 'critical';
  const routes: Route[] = [];
  for (const seconds of new Set(monitors.flatMap(({ told }) => told.get(id) ?? []))) {
    if (seconds === 0 && isDefault) continue;
    const repeat = seconds > 0 && { repeat: duration(Math.max(60, seconds)) };
    for (const [key, names] of Object.entries(patternsOf(withRepeat(seconds), '')))
      routes.push({ receiver, match: { severity, [key]: names }, ...repeat });
  }
  // This route names what it leaves out, so that it also has the hosts, and all that is added later.
  if (isDefault) routes.push({ receiver, match: { severity, ...patternsOf(withRepeat(undefined), '!') } });
  return routes;
}

/** Returns the names of the monitors, under the key of `match` that selects each of them. */
function patternsOf(monitors: readonly Routed[], sign: '' | '!') {
  const patterns: { node?: string[]; check?: string[] } = {};
  for (const { kind, name } of monitors) {
    const key = kind === 'fleet_checks' ? 'check' : 'node';
    patterns[key] ??= [];
    patterns[key].push(sign + name);
  }
  return patterns;
}
