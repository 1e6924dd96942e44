/**
 * Checks that each write takes effect exactly once, however often it is sent. A value must not have more
 * events than operations that wrote it, must have one if a write was acknowledged, and none if all were
 * refused. A read at an offset must return what the event log has up to that offset.
 */
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { Violations } from './violations.ts';

/** The check whose status is the value. */
export const valueCheck = 'value';

export class ValuesChecker {
  readonly #violations: Violations;
  /** By value: number of operations that may have written it. */
  readonly #operations = new Map<string, number>();
  /** By value: offsets of its events. */
  readonly #offsets = new Map<string, number[]>();
  /** By node: its values in the order of the event log. */
  readonly #series = new Map<string, { offset: number; value: string }[]>();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  /** A client starts an operation that writes this value. */
  invoked(value: string): void {
    this.#operations.set(value, (this.#operations.get(value) ?? 0) + 1);
  }

  logged({ Kind, Node, Check, To, Offset }: HealthEvent): void {
    if (Check !== valueCheck || !(Kind === 'check.added' || Kind === 'check.changed')) return;
    const offsets = this.#offsets.get(To) ?? [];
    this.#offsets.set(To, offsets);
    offsets.push(Offset);
    this.#checkCount(To);
    const series = this.#series.get(Node) ?? [];
    this.#series.set(Node, series);
    series.push({ offset: Offset, value: To });
  }

  /** A client received the answer to its write, with the offset of the last event at that time. */
  acknowledged(node: string, value: string, offset: number): void {
    const then = this.#valueAt(node, offset);
    this.#violations.check(
      then === value,
      'acknowledged',
      () => `the write of ${value} was acknowledged at offset ${offset}, where the event log has ${then}`,
    );
  }

  /** A client received an error which says that the operation has not taken effect. */
  refused(value: string): void {
    this.#operations.set(value, this.#operations.get(value)! - 1);
    this.#checkCount(value);
  }

  /** A read returned this value, with the offset of the last event that it includes. */
  read(node: string, value: string | null, offset: number): void {
    const expected = this.#valueAt(node, offset);
    this.#violations.check(
      value === expected,
      'catalog and events agree',
      () => `${node} was read as ${value} at offset ${offset}, where the event log has ${expected}`,
    );
  }

  #checkCount(value: string): void {
    const offsets = this.#offsets.get(value) ?? [];
    const operations = this.#operations.get(value) ?? 0;
    this.#violations.check(
      offsets.length <= operations,
      'exactly once',
      () => `${value} is at the offsets ${offsets.join()}, but was written by ${operations} operations`,
    );
  }

  #valueAt(node: string, offset: number): string | null {
    const series = this.#series.get(node) ?? [];
    return series.findLast((written) => written.offset <= offset)?.value ?? null;
  }
}
