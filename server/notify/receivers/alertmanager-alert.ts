/** Converts notifications to alerts of Alertmanager's API v2. */

import { isoTime } from '../../../proto/text/iso-time.ts';
import type { Alert, Notification } from '../notification.ts';
import { phaseOf } from './common/phase.ts';

/** Alertmanager ends an alert that was not posted for this time. Without a quorum, the servers post nothing. */
const expiryMs = 1_800_000;
/** The loss of the quorum is posted once. */
const quorumExpiryMs = 86_400_000;

export type Labels = Readonly<Record<string, string>>;

/** Each post has all of it, because it replaces the one before. */
export interface PostableAlert {
  readonly labels: Labels;
  readonly annotations: Labels;
  readonly startsAt: string;
  readonly endsAt: string;
  /** Must be absolute: with a relative URL, the whole request is rejected. */
  readonly generatorURL?: string;
}

/** Part of an alert that Alertmanager returns. */
export type KnownAlert = Pick<PostableAlert, 'labels' | 'startsAt'>;

/** One for each node and check, and one for those that the notification does not list. */
export function alertsOf(
  notification: Notification,
  more: Labels,
  nowWallMs: number,
): readonly PostableAlert[] {
  const { alerts, total, incident, text, kind, severity } = notification;
  const isQuorum = kind === 'quorum_lost' || kind === 'quorum_back';
  const listed = isQuorum ? [] : alerts;
  const posted = listed.map((alert) =>
    postable(notification, nowWallMs, {
      labels: {
        ...withValidNames(alert.labels),
        alertname: alertNameOf(alert),
        node: alert.node,
        service: alert.service || (alert.serviceName ?? ''),
        check: alert.check,
        severity,
        ...more,
      },
      description: total === 1 ? text : alert.output,
      sinceWallMs: alert.sinceWallMs,
      resolvedWallMs: alert.resolvedWallMs,
    }),
  );
  if (listed.length > 0 && listed.length === total) return posted;
  const name: Labels = isQuorum ? { alertname: 'QuorumLost' } : { alertname: 'RollcallIncident', incident };
  const rest = postable(notification, nowWallMs, {
    labels: { ...name, severity, ...more },
    description: text,
    sinceWallMs: Math.min(nowWallMs, ...alerts.map(({ sinceWallMs }) => sinceWallMs)),
    resolvedWallMs: phaseOf(kind) === 'resolved' ? nowWallMs : null,
  });
  return [...posted, rest];
}

function alertNameOf({ node, check, name }: Alert): string {
  if (check !== '') return name || check;
  return node === '' ? 'ServiceUnhealthy' : 'NodeFailed';
}

interface Draft {
  readonly labels: Labels;
  readonly description: string;
  readonly sinceWallMs: number;
  readonly resolvedWallMs: number | null;
}

function postable(
  { title, url, ackUrl, kind }: Notification,
  nowWallMs: number,
  { labels, description, sinceWallMs, resolvedWallMs }: Draft,
): PostableAlert {
  const annotations = { summary: title, description, acknowledge: ackUrl };
  // The clocks of agents may differ, and Alertmanager rejects an end before the start.
  const startWallMs = Math.min(sinceWallMs, nowWallMs);
  const expiresWallMs = nowWallMs + (kind === 'quorum_lost' ? quorumExpiryMs : expiryMs);
  const endWallMs =
    resolvedWallMs === null ? expiresWallMs : Math.min(Math.max(resolvedWallMs, startWallMs), nowWallMs);
  return {
    labels: withoutEmpty(labels),
    annotations: withoutEmpty(annotations),
    startsAt: isoTime(startWallMs),
    endsAt: isoTime(endWallMs),
    ...(url === '' ? {} : { generatorURL: url }),
  };
}

/**
 * What has to be posted, given the alerts that Alertmanager has about the same problem:
 *
 * - There is one alert per set of labels, so an end that arrives late must not end a newer alert.
 * - The severity is a label. When it has changed, the alert with the old one ends.
 */
export function withKnown(
  alert: PostableAlert,
  known: readonly KnownAlert[],
  nowWallMs: number,
): readonly PostableAlert[] {
  const isOver = Date.parse(alert.endsAt) <= nowWallMs;
  const startWallMs = Date.parse(alert.startsAt);
  if (isOver && known.some(({ startsAt }) => Date.parse(startsAt) > startWallMs)) return [];
  const others = known.filter(({ labels }) => labels.severity !== alert.labels.severity);
  return [
    alert,
    ...others.map(({ labels, startsAt }) => ({ ...alert, labels, startsAt, endsAt: isoTime(nowWallMs) })),
  ];
}

/** Alertmanager 0.25 stores only the valid alerts of a request, and answers with an error. */
function withValidNames(labels: Labels): Labels {
  return Object.fromEntries(
    Object.entries(labels).map(([name, value]) => [
      name.replace(/[^a-zA-Z0-9_]/g, '_').replace(/^(?=\d)/, '_'),
      value,
    ]),
  );
}

function withoutEmpty(labels: Labels): Labels {
  return Object.fromEntries(Object.entries(labels).filter(([, value]) => value !== ''));
}
