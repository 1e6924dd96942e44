/** What a notification says about the members of an incident. */
import type { Problem } from '../../../proto/schema/rpc/problems.ts';
import type { Incident, Member } from '../../fsm/tables/notify.ts';
import { type Alert, alertsMax, type NotificationKind } from '../notification.ts';
import type { Notice } from '../records.ts';
import { causeLines, commonMeta, problemLines } from '../text/context-text.ts';
import type { Pass } from './pass.ts';
import type { NewNotice } from './types.ts';

type Content = Pick<Notice, 'kind' | 'severity' | 'alerts' | 'total' | 'note' | 'context' | 'open'>;

/** The record of a large incident has to stay small. */
const outputLengthMax = { single: 2_000, group: 200, combined: 200 };
const cutMark = '… (truncated)';

export function shortOutput(output: string, kind: Incident['kind']): string {
  const max = outputLengthMax[kind];
  // The list of problems has cut a longer output to exactly this length.
  return output.length < max ? output : `${output.slice(0, max - cutMark.length)}${cutMark}`;
}

export function alertOf(problem: Problem, kind: Incident['kind']): Alert {
  const {
    node,
    service,
    serviceName,
    check,
    checkName: name,
    status,
    sinceWallMs,
    offset,
    datacenter,
  } = problem;
  const labels = { ...problem.labels, datacenter };
  const output = shortOutput(problem.output, kind);
  return {
    node,
    service,
    serviceName,
    check,
    name,
    status,
    output,
    sinceWallMs,
    resolvedWallMs: null,
    labels,
    offset,
  };
}

/** For a notification that lists the member: once it has shown a warning, becoming critical is news again. */
export function asListed(member: Member): Member {
  return member.current === 'warning' ? { ...member, severity: 'warning' } : member;
}

export function contentOf(kind: NotificationKind, members: readonly Member[]): Content {
  // The title is made from the listed alerts, and must not say that all have recovered if some have not.
  const isHealthy = ({ alert }: Member) => Number(alert.status === 'passing' || alert.status === 'alive');
  const listed = members.toSorted((a, b) => isHealthy(a) - isHealthy(b)).slice(0, alertsMax);
  const alerts = listed.map(({ alert }) => alert);
  // Not the current severity: the end of a problem has the same one as its start.
  const isCritical = members.some(({ severity }) => severity === 'critical');
  return { kind, severity: isCritical ? 'critical' : 'warning', alerts, total: members.length };
}

/** `firing` or `outage`, with what is known about the cause. */
export function failingContent(pass: Pass, { scope }: Incident, members: readonly Member[]): Content {
  const { state } = pass.input;
  const only = members.length === 1 ? pass.problems.get(members[0]!.problem) : undefined;
  const causes = causeLines({
    parents: members.map(({ problem }) => pass.progress.get(problem)?.parent ?? ''),
    meta: commonMeta(state.catalog, new Set(members.map(({ alert }) => alert.node))),
    isOutage: scope !== '',
  });
  const context = [...causes, ...(only ? problemLines(state, only, pass.now.wallMs) : [])].join('\n');
  return {
    ...contentOf(scope === '' ? 'firing' : 'outage', members),
    ...(only &&
      pass.suppression(only) === null && {
        alerts: [{ ...members[0]!.alert, output: shortOutput(only.output, 'single') }],
      }),
    ...(scope !== '' && { note: scope }),
    ...(context !== '' && { context }),
  };
}

export function noticeOf(
  { now }: Pass,
  { id, receiver, lane, number }: Incident,
  content: Content,
): NewNotice {
  return { ...content, receiver, lane, number, incident: id, createdWallMs: now.wallMs };
}

/** Adds the next notification of the incident to the result, and returns the incident after it. */
export function notify(pass: Pass, incident: Incident, content: Content): Incident {
  const next = { ...incident, number: incident.number + 1, notifiedClusterMs: pass.now.clusterMs };
  pass.notices.push(noticeOf(pass, next, content));
  return next;
}
