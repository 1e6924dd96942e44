/**
 * The form of the command `notify.store` in the Raft log. The updates for subscribers and the alerts of
 * incidents are lists of values without their keys, because they are three quarters of the command, and keys
 * take longer to decode than values. Other lists need a new command.
 */
import type { ProblemEvidence } from '../../../../proto/schema/event.ts';
import type { ToldAlert, WrittenIncident } from './incidents.ts';
import type { NotifyBatch, NotifyTables } from './rows.ts';
import type { SubscriberUpdate } from './subscriber-updates.ts';

export type PackedBatch = ReturnType<typeof packBatch>;
export type PackedAlert = ReturnType<typeof packAlert>;

type Rows = ReadonlyArray<readonly [table: keyof NotifyTables, key: string, row: object | null]>;

export function packBatch({ rows, receipts, updates }: NotifyBatch) {
  return { rows: mapAlerts(rows, packAlert), receipts, updates: updates.map(packUpdate) };
}

export function unpackBatch({ rows, receipts, updates }: PackedBatch): NotifyBatch {
  return {
    rows: mapAlerts(rows, unpackAlert) as NotifyBatch['rows'],
    receipts,
    updates: updates.map(unpackUpdate),
  };
}

function mapAlerts<From>(rows: Rows, convert: (told: From) => unknown): Rows {
  return rows.map((change) => {
    const [table, key, row] = change;
    if (table !== 'incidents' || row === null) return change;
    const alerts = (row as WrittenIncident).alerts.map((each) =>
      typeof each === 'number' ? each : convert(each as From),
    );
    return [table, key, { ...row, alerts }];
  });
}

function packAlert(told: ToldAlert) {
  const { alert, warning } = told;
  const times = [
    told.notifiesEnd,
    told.changedClusterMs,
    told.notifiedClusterMs,
    told.notifiedOffset,
  ] as const;
  const packed = [
    [told.key, told.problem, told.severity, told.current, told.isAcknowledged, told.flapping],
    (told.number === undefined ? times : [...times, told.number]) as readonly [...typeof times, number?],
    [alert.node, alert.service, alert.check, alert.name, alert.status, alert.output],
    [alert.sinceWallMs, alert.resolvedWallMs, alert.labels, alert.offset],
    [alert.serviceName, alert.healthyMs, alert.isDurationUncertain, alert.host, told.earlierHealthyMs],
  ] as const;
  if (alert.resultCause)
    return [...packed, warning ?? null, told.commentOffset ?? null, alert.resultCause] as const;
  if (told.commentOffset !== undefined) return [...packed, warning ?? null, told.commentOffset] as const;
  return warning === undefined ? packed : ([...packed, warning] as const);
}

function unpackAlert([
  [key, problem, severity, current, isAcknowledged, flapping],
  [notifiesEnd, changedClusterMs, notifiedClusterMs, notifiedOffset, number],
  [node, service, check, name, status, output],
  [sinceWallMs, resolvedWallMs, labels, offset],
  [serviceName, healthyMs, isDurationUncertain, host, earlierHealthyMs],
  warning,
  commentOffset,
  resultCause,
]: PackedAlert): ToldAlert {
  const alert: ToldAlert['alert'] = {
    node,
    service,
    check,
    name,
    status,
    output,
    sinceWallMs,
    resolvedWallMs,
    labels,
    offset,
  };
  if (serviceName !== undefined) alert.serviceName = serviceName;
  if (healthyMs !== undefined) alert.healthyMs = healthyMs;
  if (isDurationUncertain !== undefined) alert.isDurationUncertain = isDurationUncertain;
  if (host !== undefined) alert.host = host;
  if (resultCause !== undefined) alert.resultCause = resultCause;
  const told = {
    key,
    problem,
    alert,
    severity,
    current,
    changedClusterMs,
    notifiedClusterMs,
    notifiedOffset,
    isAcknowledged,
    flapping,
    notifiesEnd,
    ...(number !== undefined && { number }),
    ...(warning && { warning }),
    ...(commentOffset != null && { commentOffset }),
  };
  return earlierHealthyMs === undefined ? told : Object.assign(told, { earlierHealthyMs });
}

function packUpdate({ name, subject, To, Output, Suppressed, ObservedAt, Title }: SubscriberUpdate) {
  const packed = [name, subject && packSubject(subject), To, Output, Suppressed, ObservedAt] as const;
  return Title === undefined ? packed : ([...packed, Title] as const);
}

function unpackUpdate(packed: ReturnType<typeof packUpdate>): SubscriberUpdate {
  const [name, subject, To, Output, Suppressed, ObservedAt, Title] = packed;
  const update = {
    name,
    subject: subject && unpackSubject(subject),
    To,
    Output,
    Suppressed,
    ObservedAt,
  };
  return Title === undefined ? update : { ...update, Title };
}

type Subject = NonNullable<SubscriberUpdate['subject']>;

function packSubject({ Node, Service, ServiceName, Check, Evidence }: Subject) {
  const { ID, Kind, Since, Tags, Labels, Services, Affects } = Evidence;
  const packed = [Node, Service, ServiceName, Check, ID, Kind, Since, Tags, Labels, Services] as const;
  return Affects === undefined ? packed : ([...packed, Affects] as const);
}

function unpackSubject(packed: ReturnType<typeof packSubject>): Subject {
  const [Node, Service, ServiceName, Check, ID, Kind, Since, Tags, Labels, Services, Affects] = packed;
  const Evidence: ProblemEvidence = { ID, Kind, Since, Tags, Labels };
  if (Services !== undefined) Evidence.Services = Services;
  if (Affects !== undefined) Evidence.Affects = Affects;
  return { Node, Service, ServiceName, Check, Evidence };
}
