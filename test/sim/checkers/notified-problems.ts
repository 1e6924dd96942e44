/**
 * Compares notifications with the problems that a simulation has caused: each one once, none that is
 * suppressed, and every start with its end. It shares no logic with the server. Each node has one check, and
 * each problem has a unique output.
 */
import type { Alert, Notification } from '../../../server/notify/notification.ts';
import type { Violations } from './violations.ts';

export type Reason = 'silenced' | 'dependent';

export class NotifiedProblems {
  readonly #violations: Violations;
  /** By output. */
  readonly #forbidden = new Map<string, Reason>();
  readonly #notified = new Map<string, Set<string>>();
  /** The open incidents, with the nodes that the receiver knows as failing. */
  readonly #open = new Map<string, { first: Notification; nodes: Set<string> }>();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  forbid(output: string, reason: Reason): void {
    this.#forbidden.set(output, reason);
  }

  allow(output: string): void {
    this.#forbidden.delete(output);
  }

  /** A restore has brought back a problem that had ended. */
  reopen(output: string): void {
    this.#notified.delete(output);
  }

  wasNotified(receiver: string, output: string): boolean {
    return this.#notified.get(output)?.has(receiver) === true;
  }

  /** The nodes in the open incidents of a receiver: in those about flapping, or in the others. */
  nodes(receiver: string, flapping: boolean): string[] {
    return [...this.#open.values()]
      .filter(({ first }) => first.receiver === receiver && (first.kind === 'flapping') === flapping)
      .flatMap(({ nodes }) => [...nodes]);
  }

  /** The receivers that know the node as failing. */
  receiversOf(node: string): string[] {
    return [...this.#open.values()].flatMap(({ first, nodes }) => (nodes.has(node) ? first.receiver : []));
  }

  /** Takes each key once. */
  receive(notification: Notification): void {
    const { receiver, incident, kind, alerts } = notification;
    const name = `${receiver} ${incident}`;
    const open = this.#open.get(name) ?? { first: notification, nodes: new Set<string>() };
    this.#open.set(name, open);
    for (const alert of alerts) {
      // A summary replaces notifications of other incidents, which also tell the end of what it lists.
      for (const [other, { first, nodes }] of alert.resolvedWallMs === null ? [] : this.#open)
        if (
          first.receiver === receiver &&
          [kind, first.kind].includes('summary') &&
          nodes.delete(alert.node) &&
          nodes.size === 0
        )
          this.#open.delete(other);
      if (alert.resolvedWallMs !== null) open.nodes.delete(alert.node);
      else if (!open.nodes.has(alert.node)) {
        this.#checkStart(notification, alert, kind === 'outage' || open.first.kind === 'outage');
        open.nodes.add(alert.node);
      }
    }
    if (kind !== 'resolved' && kind !== 'steady') return;
    this.#violations.check(
      open.nodes.size === 0,
      'every firing is resolved',
      () => `${name} ends without ${[...open.nodes]}`,
    );
    this.#open.delete(name);
  }

  #checkStart({ receiver, kind, incident }: Notification, { node, output }: Alert, isOutage: boolean): void {
    const text = () => `${receiver} gets ${output} of ${node} as ${kind} in ${incident}`;
    const reason = this.#forbidden.get(output);
    // An outage lists all its members, also dependent ones and those that were notified before.
    const isAllowed = reason === undefined || (isOutage && reason === 'dependent');
    this.#violations.check(isAllowed, `none for ${reason} problems`, text);
    if (kind !== 'firing' && kind !== 'summary') return;
    this.#violations.check(kind === 'summary' || !this.wasNotified(receiver, output), 'notified once', text);
    this.#notified.set(output, (this.#notified.get(output) ?? new Set<string>()).add(receiver));
  }
}
