/**
 * Keeps the record of each file system, unit or container in the memory of its check, which survives a
 * reboot.
 */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import { causeWith } from '../findings.ts';
import type { CheckResult, RunContext } from '../types/check-type.ts';
import { type ItemRecord, judgeItem, type Observation } from './verdict.ts';

/**
 * Maximum number of entries in the memory of a check. Further items are judged by their current state alone.
 */
export const recordsMax = 10_000;

export class ItemRecords {
  readonly #memory: CheckMemory;
  readonly #redact: RunContext['redact'];
  readonly #prefix: string;

  /**
   * The records use the keys `KIND:NAME` of the memory. Without a memory, the records last as long as this
   * object.
   */
  constructor(
    kind: 'disk' | 'unit' | 'container',
    { memory, redact }: Pick<RunContext, 'memory' | 'redact'>,
  ) {
    this.#memory = memory ?? new Map();
    this.#redact = redact;
    this.#prefix = `${kind}:`;
  }

  get(name: string): ItemRecord | undefined {
    return this.#memory.get(this.#prefix + name) as ItemRecord | undefined;
  }

  /** Returns the names of all items that have a record. */
  names(): string[] {
    const keys = [...this.#memory.keys()].filter((key) => key.startsWith(this.#prefix));
    return keys.map((key) => key.slice(this.#prefix.length));
  }

  /** Returns the result of an item, and updates its record. */
  judge(name: string, observation: Observation): CheckResult {
    const key = this.#prefix + name;
    const { metrics, details, isPrediction, state, findings = [state] } = observation;
    // The output of a failure is shortened and saved, so its secrets must be removed first.
    const output = this.#redact?.(observation.output) ?? observation.output;
    const { result, record } = judgeItem({ ...observation, output }, this.get(name));
    if (record === undefined) this.#memory.delete(key);
    else if (this.#memory.size < recordsMax || this.#memory.has(key)) this.#memory.set(key, record);
    return {
      ...result,
      ...(result.status !== 'passing' && { resultCause: causeWith(findings) }),
      ...(metrics && { metrics }),
      ...(details && { details }),
      ...(isPrediction && { isPrediction }),
    };
  }

  /** Forgets an item that was removed, which ends its problem. */
  forget(name: string): void {
    this.#memory.delete(this.#prefix + name);
  }

  /**
   * Forgets the items that were removed, or that the check no longer selects. Call it only after a complete
   * listing.
   */
  keepOnly(names: Iterable<string>): void {
    const kept = new Set(names);
    for (const name of this.names()) if (!kept.has(name)) this.forget(name);
  }
}
