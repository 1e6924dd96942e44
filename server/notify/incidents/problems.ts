/**
 * The open problems, and how often nodes and checks have changed. Both are saved, so that the next leader knows the start and the
 * evidence of a problem that still waits for its notification.
 */
import { entriesOf, type SavedRecords } from '../../fsm/tables/notify.ts';
import type { RecordChanges } from '../records.ts';
import { type Flap, steadyAtMs, updateFlap } from '../suppression/flapping.ts';
import { keyOf, type Problem, severityOf } from './transitions.ts';

const outputLengthMax = 2_000;

/** Keys are those of `keyOf`, times are Unix milliseconds. */
export class Problems {
  readonly #changes: RecordChanges;
  readonly #open: Map<string, Problem>;
  readonly #flaps: Map<string, Flap>;

  constructor(records: SavedRecords, changes: RecordChanges) {
    this.#changes = changes;
    this.#open = new Map(entriesOf<Problem>(records, 'problem'));
    this.#flaps = new Map(entriesOf<Flap>(records, 'flap'));
  }

  get open(): ReadonlyMap<string, Problem> {
    return this.#open;
  }

  get hasRecentChanges(): boolean {
    return this.#flaps.size > 0;
  }

  /** Returns false if the problem is known with this severity. */
  put(given: Problem, wallMs: number): boolean {
    const key = keyOf(given);
    const known = this.#open.get(key);
    if (known?.status === given.status) return false;
    const isNew = known === undefined || severityOf(known.status) !== severityOf(given.status);
    const output = given.output.slice(0, outputLengthMax);
    const problem = { ...(isNew ? given : known), status: given.status, output };
    this.#open.set(key, problem);
    this.#changes.put(`problem/${key}`, problem);
    if (isNew) this.#countChange(key, Math.min(given.atMs, wallMs));
    return isNew;
  }

  end(key: string, atMs: number): void {
    if (!this.#open.delete(key)) return;
    this.#changes.remove(`problem/${key}`);
    this.#countChange(key, atMs);
  }

  isFlapping(key: string, wallMs: number): boolean {
    const flap = this.#flaps.get(key);
    return flap !== undefined && wallMs < (steadyAtMs(flap) ?? 0);
  }

  /** Deletes the changes that are too old to count. */
  expire(wallMs: number): void {
    for (const [key, flap] of this.#flaps) {
      if (updateFlap(flap, wallMs, false) !== null) continue;
      this.#flaps.delete(key);
      this.#changes.remove(`flap/${key}`);
    }
  }

  #countChange(key: string, atMs: number): void {
    // It may have become steady since its last change.
    const before = updateFlap(this.#flaps.get(key) ?? null, atMs, false);
    const flap = updateFlap(before, atMs, true)!;
    this.#flaps.set(key, flap);
    this.#changes.put(`flap/${key}`, flap);
  }
}
