/**
 * From level 9 on, an incident stores what its receiver has accepted, and where. Before that, an alert counts as
 * accepted at the receiver's stored destination, unless a queued or failed notification reports it.
 */
import * as z from 'zod';
import { eventLogReceiver } from '../fsm/notify/fields.ts';
import type { Incident } from '../fsm/notify/incidents.ts';
import type { QueuedNotification } from '../fsm/notify/notifications.ts';
import { type NotifyTables, tablesOf } from '../fsm/notify/rows.ts';
import { storesReceipts, withReceipts } from '../fsm/notify/table.ts';
import { type StepPart, was } from './step.ts';

export const receipts: StepPart = {
  formerRules: [was(storesReceipts, () => false), was(withReceipts, withInferredReceipts)],
  migrate(state) {
    const { queued, failed, ...others } = state.notify;
    state.notify = withInferredReceipts({
      ...others,
      queued: new Map([...queued].filter(([, each]) => readFields.safeParse(each).success)),
      failed: new Map([...failed].filter(([, each]) => readFields.safeParse(each.notification).success)),
    });
  },
};

/** What the migration reads of a notification. Nothing else has validated those of a backup. */
const readFields = z.object({
  receiver: z.string(),
  incident: z.string(),
  number: z.int(),
  alerts: z.array(z.object({ offset: z.number() })),
});

function withInferredReceipts(notify: NotifyTables): NotifyTables {
  const next = tablesOf(notify);
  const failed = new Set([...notify.failed.values()].map(({ notification }) => notification));
  const reporting = reportingIn([...notify.queued.values(), ...failed]);
  const covers = new Map<QueuedNotification, Map<string, number>>();
  const inferred = (incident: Incident): Incident => {
    let [acceptedNumber, rejectedNumber] = [incident.number, 0];
    const alerts = incident.alerts.map((told) => {
      const found = [incident.id, told.alert.offset].flatMap(
        (subject) => reporting.get(`${incident.receiver} ${subject}`) ?? [],
      );
      const own = found.filter((each) => each.incident === incident.id || each.kind === 'summary');
      if (own.length === 0) return told;
      // A summary has the number 1, so any later notification of the incident takes its place.
      const number = own.reduce((least, each) => Math.min(least, each.number), Infinity);
      acceptedNumber = Math.min(acceptedNumber, Math.max(0, number - 1));
      if (own.some((each) => failed.has(each))) rejectedNumber = Math.max(rejectedNumber, number);
      for (const each of own)
        if (each.kind === 'summary') covers.getOrInsertComputed(each, () => new Map()).set(incident.id, 1);
      return { ...told, number };
    });
    const destination = notify.receivers.get(incident.receiver)?.destination;
    const places = typeof destination === 'string' && destination !== '' ? [destination] : [];
    return { ...incident, alerts, receipt: { acceptedNumber, rejectedNumber, places } };
  };
  for (const [name, incident] of notify.incidents)
    if (incident.receiver !== eventLogReceiver) next.incidents.set(name, inferred(incident));
  const withCovers = (each: QueuedNotification) =>
    covers.has(each)
      ? { ...each, covers: [...covers.get(each)!].sort(([a], [b]) => (a < b ? -1 : 1)) }
      : each;
  for (const [key, each] of notify.queued) next.queued.set(key, withCovers(each));
  for (const [key, each] of notify.failed)
    next.failed.set(key, { ...each, notification: withCovers(each.notification) });
  return next;
}

/**
 * Returns the notifications that report a failure, by their receiver and the offset of each alert that they list.
 * The first one of an incident is also found by the incident's id, because it need not list all alerts.
 */
function reportingIn(all: readonly QueuedNotification[]): Map<string, QueuedNotification[]> {
  const reporting = new Map<string, QueuedNotification[]>();
  for (const each of all) {
    if (!['firing', 'flapping', 'outage', 'summary'].includes(each.kind)) continue;
    const subjects = [
      ...(each.number === 1 ? [each.incident] : []),
      ...each.alerts.map(({ offset }) => offset),
    ];
    for (const subject of subjects) reporting.getOrInsert(`${each.receiver} ${subject}`, []).push(each);
  }
  return reporting;
}
