/** Converts notifications to alerts of Alertmanager's API v2. */

import { isoTime } from '../../../../proto/time/iso-time.ts';
import type { Alert, Notification } from '../../notification.ts';
import { phaseOf } from '../../notification.ts';
import { outputLines } from '../../word/alert-output.ts';

/**
 * Time after which Alertmanager resolves an alert by itself if rollcall has not posted the alert again. The
 * time is long so that alerts stay open while the servers have no quorum and cannot post.
 */
const expiryMs = 1_800_000;
/**
 * Lifetime of the alert about a lost quorum. It is a whole day because this alert is posted only once and
 * never refreshed.
 */
const quorumExpiryMs = 86_400_000;

export type Labels = Readonly<Record<string, string>>;

/**
 * An alert as it is posted to Alertmanager. Every post must contain all fields, because it replaces the
 * previous post.
 */
export interface PostableAlert {
  readonly labels: Labels;
  readonly annotations: Labels;
  readonly startsAt: string;
  readonly endsAt: string;
  /**
   * Link to the web page about the alert. The URL must be absolute, or Alertmanager rejects the whole
   * request.
   */
  readonly generatorURL?: string;
}

/** The fields that rollcall reads from an alert that Alertmanager returns. */
export type KnownAlert = Pick<PostableAlert, 'labels' | 'startsAt'> & {
  readonly annotations?: Labels | undefined;
};

/**
 * Converts a notification to Alertmanager alerts, one for each node or check that it lists. If the
 * notification is about more nodes or checks than it lists, one extra alert represents the rest.
 */
export function alertsOf(
  notification: Notification,
  more: Labels,
  nowWallMs: number,
): readonly PostableAlert[] {
  const { alerts, total, incident, text, kind, severity, timezone } = notification;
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
      description: total === 1 ? text : outputLines(alert, { atWallMs: nowWallMs, timezone }).join('\n'),
      nodeTitle: alert.nodeTitle,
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
  /** It is no label, because a changed label would make a new alert. */
  readonly nodeTitle?: string | undefined;
  readonly sinceWallMs: number;
  readonly resolvedWallMs: number | null;
}

function postable(
  { title, url, ackUrl, kind, incident }: Notification,
  nowWallMs: number,
  { labels, description, nodeTitle = '', sinceWallMs, resolvedWallMs }: Draft,
): PostableAlert {
  const annotations = { summary: title, description, node_title: nodeTitle, acknowledge: ackUrl, incident };
  // The agent's clock may be ahead of this server's, and Alertmanager rejects an alert that ends before it
  // starts.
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
 * Returns the alerts to post for `alert`, given the `known` alerts that Alertmanager already holds for the
 * same problem:
 * - If `alert` is resolved and Alertmanager holds an alert that started later, nothing is posted.
 *   Alertmanager keeps one alert per set of labels, so the post would resolve the newer alert.
 * - If the severity has changed, the alert with the old severity is posted as resolved. The severity is a
 *   label, so Alertmanager treats the two as different alerts. Only a known alert is resolved in this way,
 *   because Alertmanager can tell people of the end of an alert that never fired.
 */
export function withKnown(
  alert: PostableAlert,
  known: readonly KnownAlert[],
  nowWallMs: number,
): readonly PostableAlert[] {
  const isOver = Date.parse(alert.endsAt) <= nowWallMs;
  const startWallMs = Date.parse(alert.startsAt);
  // The start of the same incident can have moved, for example because the clock was set back.
  const isNewer = ({ startsAt, annotations }: KnownAlert) =>
    Date.parse(startsAt) > startWallMs && annotations?.incident !== alert.annotations.incident;
  if (isOver && known.some(isNewer)) return [];
  const others = known.filter(({ labels }) => labels.severity !== alert.labels.severity);
  return [
    alert,
    ...others.map(({ labels, startsAt }) => ({ ...alert, labels, startsAt, endsAt: isoTime(nowWallMs) })),
  ];
}

/**
 * Makes label names valid for Alertmanager. Given an invalid name, Alertmanager 0.25 stores only the other
 * alerts of the request and returns an error.
 */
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
