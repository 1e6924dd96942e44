/** What an event means for notifications: a problem has started or changed, or it has ended. */
import { createHash } from 'node:crypto';
import { serfHealth } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Severity } from '../../../proto/schema/notify/settings.ts';
import { evidenceSentence } from '../../problems/evidence-sentence.ts';

export type Transition =
  | {
      readonly kind: 'problem';
      readonly node: string;
      readonly service: string;
      /** '' for a node. */
      readonly check: string;
      readonly status: string;
      readonly output: string;
      /** Unix milliseconds. */
      readonly atMs: number;
      readonly offset: number;
      /** Identifies the start of this problem among all others of the event log. */
      readonly id: string;
      /** A silence or maintenance applied to its event. */
      readonly isMarked?: boolean;
    }
  | {
      readonly kind: 'ended';
      readonly node: string;
      readonly check: string;
      /** '' when the check no longer exists. */
      readonly status: string;
      readonly output: string;
      readonly atMs: number;
    }
  /** An operator has acknowledged an incident, or a check or node if `incident` is ''. */
  | {
      readonly kind: 'acknowledged';
      readonly incident: string;
      readonly node: string;
      readonly check: string;
      readonly by: string;
    }
  /** An outage has begun. */
  | { readonly kind: 'outage' }
  /** The service and its checks no longer exist. */
  | { readonly kind: 'serviceGone'; readonly node: string; readonly service: string; readonly atMs: number }
  /** The node and its checks no longer exist. */
  | { readonly kind: 'nodeGone'; readonly node: string; readonly atMs: number }
  /** The agent has stopped cleanly, perhaps only for a restart. */
  | { readonly kind: 'nodeLeft'; readonly node: string; readonly atMs: number }
  /** The node is back, perhaps with checks that have had a problem since before. */
  | { readonly kind: 'nodeBack'; readonly node: string; readonly atMs: number };

export type Problem = Extract<Transition, { kind: 'problem' }>;

/** Identifies a node, or a check of a node. */
export function keyOf({ node, check }: Pick<Problem, 'node' | 'check'>): string {
  return `${encodeURIComponent(node)}/${check}`;
}

/** Stands for a name in an incident id. Ids are sent in HTTP and mail headers, which do not allow all characters. */
export function digestOf(name: string): string {
  return createHash('sha256').update(name).digest('hex').slice(0, 12);
}

/**
 * A `stale` check is critical, as in the Consul API. One that is `pending` keeps its problem: its agent has just started and has no
 * result yet.
 */
export function severityOf(status: string): Severity | 'none' | 'unknown' {
  switch (status) {
    case 'critical':
    case 'failed':
    case 'stale':
      return 'critical';
    case 'warning':
      return 'warning';
    case 'pending':
      return 'unknown';
    default:
      return 'none';
  }
}

/** Null: the event does not affect notifications. */
export function transitionOf(event: HealthEvent): Transition | null {
  const {
    Kind,
    Node: node,
    Service: service,
    Check: check,
    To: status,
    Output: output,
    Offset: offset,
  } = event;
  const atMs = Date.parse(event.ObservedAt || event.Time);
  const isMarked = event.Suppressed !== undefined;
  switch (Kind) {
    case 'outage.started':
      return { kind: 'outage' };
    case 'check.added':
    case 'check.changed': {
      if (check === serfHealth) return null;
      const severity = severityOf(status);
      if (severity === 'unknown') return null;
      if (severity === 'none') return { kind: 'ended', node, check, status, output, atMs };
      return {
        kind: 'problem',
        node,
        service,
        check,
        status,
        output,
        atMs,
        offset,
        id: `${offset}`,
        isMarked,
      };
    }
    case 'incident.acknowledged': {
      const { Incident: incident = '', By: by = '' } = event.Evidence as { Incident?: string; By?: string };
      return { kind: 'acknowledged', incident, node, check, by };
    }
    case 'check.removed':
      return { kind: 'ended', node, check, status: '', output: '', atMs };
    case 'service.deregistered':
      return { kind: 'serviceGone', node, service, atMs };
    case 'node.failed': {
      const why = evidenceSentence(event.Evidence) || output;
      return {
        kind: 'problem',
        node,
        service,
        check,
        status,
        output: why,
        atMs,
        offset,
        id: `${offset}`,
        isMarked,
      };
    }
    case 'node.joined':
    case 'node.recovered':
      return { kind: 'nodeBack', node, atMs };
    case 'node.left':
      return { kind: event.Cause === 'operator' ? 'nodeGone' : 'nodeLeft', node, atMs };
    case 'node.reaped':
      return { kind: 'nodeGone', node, atMs };
    default:
      return null;
  }
}
