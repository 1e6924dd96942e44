/**
 * Reads what the subscribers and the webhook were told, and finds the faults of delivery that show without
 * knowing the truth.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Delivery, LogEvent, SavedRun } from './saved-run.ts';
import { subjects } from './truth.ts';

export interface Violation {
  readonly rule: 'lost' | 'doubled' | 'false' | 'ended early' | 'not resolved' | 'inconsistent';
  readonly atMs: number;
  readonly text: string;
}

/** The time in which a receiver believed that a subject was failing. */
export interface Report {
  readonly subject: string;
  readonly openedMs: number;
  /** Infinite while the report is open. */
  closedMs: number;
  /** The event or notification that began it, for people. */
  readonly source: string;
}

export interface Reading {
  readonly reports: readonly Report[];
  readonly violations: readonly Violation[];
}

/** An event, with the time at which the first subscriber got it. */
export type HeardEvent = LogEvent & { readonly atMs: number };

const stillOpen = Number.POSITIVE_INFINITY;

/**
 * Returns the events of the subscribers. Each subscriber and each server must have the same events, with the
 * offsets 1, 2, 3 …
 */
export function readEvents({ subscribers, logs, endedMs, lastOffset }: SavedRun) {
  const violations: Violation[] = [];
  const first = new Map<number, { event: LogEvent; atMs: number }>();
  const copies = [
    ...Object.entries(subscribers).map(([host, lines]) => ({ who: `the subscriber on ${host}`, lines })),
    ...Object.entries(logs).map(([server, log]) => ({
      who: `the log of ${server}`,
      lines: log.map((record) => ({ atMs: endedMs, record })),
    })),
  ];
  for (const { who, lines } of copies) {
    let last = 0;
    for (const { atMs, record } of lines) {
      const violate = (rule: Violation['rule'], text: string) =>
        violations.push({ rule, atMs, text: `${who} ${text}` });
      if ('Gap' in record) violate('lost', `has the gap ${JSON.stringify(record.Gap)}`);
      if (!('Offset' in record)) continue;
      const { Offset } = record;
      if (Offset !== last + 1)
        violate(Offset > last ? 'lost' : 'doubled', `has offset ${Offset} after ${last}`);
      last = Math.max(last, Offset);
      const known = first.get(Offset) ?? { event: record, atMs };
      if (!isDeepStrictEqual(withoutChanges(known.event), withoutChanges(record)))
        violate('inconsistent', `has another event with offset ${Offset}`);
      first.set(Offset, { event: known.event, atMs: Math.min(known.atMs, atMs) });
    }
    if (lastOffset !== null && last < lastOffset)
      violations.push({
        rule: 'lost',
        atMs: endedMs,
        text: `${who} ends at offset ${last} of ${lastOffset}`,
      });
  }
  const events = [...first.values()].map(({ event, atMs }): HeardEvent => ({ ...event, atMs }));
  return { events: events.sort((a, b) => a.Offset - b.Offset), violations };
}

/** Each `problem.opened` begins a report, and the `problem.resolved` that refers to it ends the report. */
export function readProblemEvents(events: readonly HeardEvent[]): Reading {
  const reports = new Map<number, Report>();
  const violations: Violation[] = [];
  for (const event of events.filter(({ Kind }) => Kind.startsWith('problem.'))) {
    const { Kind, Offset, Ref, atMs } = event;
    const report = reports.get(Ref);
    if (Kind === 'problem.opened') reports.set(Offset, reportOf(event));
    else if (report?.closedMs !== stillOpen)
      violations.push({ rule: 'inconsistent', atMs, text: `${describe(event)} refers to no open problem` });
    else if (Kind === 'problem.resolved') report.closedMs = atMs;
  }
  return { reports: [...reports.values()], violations };
}

/**
 * Follows the state of each node and check. The `From` of each event must be the `To` of the event before.
 */
export function readStateEvents(events: readonly HeardEvent[]): Reading {
  const reports: Report[] = [];
  const violations: Violation[] = [];
  const states = new Map<string, string>();
  for (const event of events) {
    const { Kind, From, To, atMs } = event;
    // These events are about no fault that the driver causes, so each is a false report.
    if (/^(journal\.lost|raft\.entry_skipped|node\.missing|security\..*)$/.test(Kind))
      violations.push({ rule: 'false', atMs, text: describe(event) });
    if (!/^(check\..*|node\.(joined|failed|recovered|left|reaped))$/.test(Kind)) continue;
    const subject = subjectOf(event);
    const before = states.get(subject) ?? '';
    // A node that leaves loses its checks without an event for each.
    if (From !== before && Kind !== 'check.added')
      violations.push({
        rule: 'inconsistent',
        atMs,
        text: `${describe(event)} changes from "${From}", but the state was "${before}"`,
      });
    states.set(subject, To);
    const open = reports.find((report) => report.subject === subject && report.closedMs === stillOpen);
    if (open === undefined && ['failed', 'warning', 'critical', 'stale'].includes(To))
      reports.push(reportOf(event));
    if (open !== undefined && ['alive', 'passing'].includes(To)) open.closedMs = atMs;
  }
  return { reports, violations };
}

/**
 * Each alert of an incident is a report. A request with the key of an earlier one is a repetition, which
 * receivers are told to drop.
 */
export function readWebhook(deliveries: readonly Delivery[]): Reading & { readonly repeated: number } {
  const reports: Report[] = [];
  const violations: Violation[] = [];
  const byKey = new Map<string, Delivery['body']>();
  const incidents = new Map<string, { last: number; open: Map<string, Report> }>();
  for (const { atMs, body } of deliveries) {
    const { Key, Incident, Number: number, Kind, Title, Alerts } = body;
    const source = `${Kind} ${Key} "${Title}"`;
    const violate = (rule: Violation['rule'], text: string) =>
      violations.push({ rule, atMs, text: `${source} ${text}` });
    const earlier = byKey.get(Key);
    if (earlier !== undefined) {
      const subjectsOf = (each: Delivery['body']) => [
        each.Kind,
        ...(isAboutQuorum(each) ? [] : each.Alerts.map(subjectOf)),
      ];
      if (!isDeepStrictEqual(subjectsOf(earlier), subjectsOf(body)))
        violate('lost', `has the key of "${earlier.Title}"`);
      continue;
    }
    byKey.set(Key, body);
    const incident = incidents.get(Incident) ?? { last: 0, open: new Map() };
    incidents.set(Incident, incident);
    if (number !== incident.last + 1)
      violate(number > incident.last ? 'lost' : 'doubled', `has the number ${number} after ${incident.last}`);
    incident.last = number;

    const alerts = isAboutQuorum(body)
      ? [{ subject: subjects.quorum, hasEnded: Kind === 'quorum_back' }]
      : Alerts.map((alert) => ({ subject: subjectOf(alert), hasEnded: alert.Resolved !== '' }));
    // A combined message lists what is known already together with what is new.
    if (Kind === 'firing' && alerts.length === 1 && incident.open.has(alerts[0]!.subject))
      violate('doubled', 'repeats what the incident has told');
    for (const { subject, hasEnded } of alerts) {
      // A failure that was over before it could be told is a report that begins and ends with one message.
      const report = incident.open.get(subject) ?? { subject, openedMs: atMs, closedMs: stillOpen, source };
      if (!incident.open.has(subject)) reports.push(report);
      incident.open.set(subject, report);
      if (!hasEnded) continue;
      report.closedMs = atMs;
      incident.open.delete(subject);
    }
  }
  return { reports, violations, repeated: deliveries.length - byKey.size };
}

function isAboutQuorum({ Kind }: Delivery['body']): boolean {
  return Kind.startsWith('quorum_');
}

function subjectOf({ Node, Check, ServiceName }: Pick<LogEvent, 'Node' | 'Check' | 'ServiceName'>): string {
  if (Node === '') return subjects.service(ServiceName);
  return Check === '' ? subjects.host(Node) : subjects.check(Node, Check);
}

function reportOf(event: HeardEvent): Report {
  return { subject: subjectOf(event), openedMs: event.atMs, closedMs: stillOpen, source: describe(event) };
}

function describe({ Kind, Offset, Output }: LogEvent): string {
  return `${Kind} ${Offset} "${Output.split('\n')[0]}"`;
}

/** The logs are read with the operator's token, and only that one may see the values of definitions. */
function withoutChanges(event: LogEvent): object {
  const { Changes: _, ...Evidence } = Object(event.Evidence);
  return { ...event, Evidence };
}
