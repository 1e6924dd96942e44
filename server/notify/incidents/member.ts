/** A node or check in an incident, and when it may be notified. */
import type { Severity } from '../../../proto/schema/notify/settings.ts';
import type { Alert } from '../notification.ts';
import type { Suppression } from '../suppression/suppression.ts';
import type { Now } from './now.ts';
import type { Target } from './routing.ts';

/** How often the suppression of a waiting problem is evaluated. */
export const recheckMs = 5_000;
/** A problem with `depends_on` waits at least this long, because the failure of its parent may be detected later. */
const beforeParentMs = 10_000;
/** After its parent has recovered, a problem has this time to recover too. */
const afterParentMs = 30_000;

export interface MemberFields {
  readonly alert: Alert;
  readonly severity: Severity;
  readonly target: Target;
  readonly hasParent?: boolean;
  /** A silence or maintenance applied when the problem started. */
  readonly isMarked?: boolean;
}

export class Member {
  alert: Alert;
  severity: Severity;
  readonly target: Target;
  /** The worst severity that was notified; null before the first notification. */
  notified: Severity | null = null;
  /** The failed parent that this problem waits or has waited for, such as `node router-1`; '' if there is none. */
  parent = '';
  /** End of `delay`, and of the time after a suppression. */
  #readyMs: number;
  readonly #parentDueMs: number;
  #checkMs = 0;
  #heldBy: Suppression['kind'] | null = null;
  #wasHeld: boolean;

  constructor({ alert, severity, target, hasParent = false, isMarked = false }: MemberFields, now: Now) {
    this.alert = alert;
    this.severity = severity;
    this.target = target;
    this.#wasHeld = isMarked;
    const ageMs = Math.max(0, now.wallMs - alert.sinceMs);
    this.#readyMs = now.elapsedMs + Math.max(target.delayMs - ageMs, 0);
    this.#parentDueMs = hasParent ? now.elapsedMs + beforeParentMs : 0;
  }

  get isActive(): boolean {
    return this.alert.resolvedMs === null;
  }

  /** It was not notified yet, or has become worse since. */
  get isNew(): boolean {
    return this.notified === null || (this.notified === 'warning' && this.severity === 'critical');
  }

  /** Cluster time from which it may be notified. */
  get readyMs(): number {
    return this.parent === '' ? Math.max(this.#readyMs, this.#parentDueMs) : this.#readyMs;
  }

  /** Cluster time at which `hold` has to be called again. */
  get checkMs(): number {
    return this.#checkMs;
  }

  isReady({ elapsedMs }: Now): boolean {
    return this.isNew && this.#heldBy === null && this.readyMs <= elapsedMs;
  }

  /** Whether a problem with this end was never suppressed, and lasted for `delay` and `moreMs`. */
  hasLasted(endMs: number, moreMs: number): boolean {
    const { delayMs, escalatesAfterMs } = this.target;
    return !this.#wasHeld && escalatesAfterMs === 0 && endMs - this.alert.sinceMs >= delayMs + moreMs;
  }

  /** Takes the current suppression; null if there is none. */
  hold(suppression: Suppression | null, { elapsedMs }: Now): void {
    const before = this.#heldBy;
    // An acknowledged warning is notified again when it becomes critical.
    const isWorse = suppression?.kind === 'acknowledged' && this.notified !== null;
    this.#heldBy = suppression === null || isWorse ? null : suppression.kind;
    if (this.#heldBy !== null) this.#wasHeld = true;
    else if (before !== null) {
      const waitMs = (before === 'dependency' ? afterParentMs : 0) + this.target.escalatesAfterMs;
      this.#readyMs = Math.max(this.#readyMs, elapsedMs + waitMs);
    }
    const nextMs = elapsedMs + recheckMs;
    this.#checkMs = this.readyMs > elapsedMs ? Math.min(this.readyMs, nextMs) : nextMs;
  }

  markNotified(): void {
    if (this.notified !== 'critical') this.notified = this.severity;
  }
}
