/** What an `os_service` check remembers about its units across restarts of the agent and reboots. */
import type { CheckMemory } from '../../proto/check-host.ts';
import { ItemRecords, recordsMax } from '../items/records.ts';
import type { RunContext } from '../types/check-type.ts';
import type { Unit } from '../types/systemctl.ts';
import type { LastSeen, UnitHistory, UnitObservation } from './observation.ts';
import { isEnabled } from './purpose.ts';

const prefix = 'unit-seen:';

export class UnitMemory {
  readonly records: ItemRecords;
  readonly #memory: CheckMemory;

  constructor(context: Pick<RunContext, 'memory' | 'redact'>) {
    this.records = new ItemRecords('unit', context);
    this.#memory = context.memory ?? new Map();
  }

  of(name: string): UnitHistory {
    return {
      record: this.records.get(name),
      lastSeen: this.#memory.get(prefix + name) as LastSeen | undefined,
    };
  }

  /** Updates `LastSeen`. A unit that is inactive for no known reason keeps its earlier facts. */
  remember(name: string, unit: Unit, { state }: UnitObservation, bootId: string): void {
    const before = this.of(name).lastSeen;
    const isUnexplained = unit.ActiveState === 'inactive' && (state === 'undecided' || state === 'down');
    if (before !== undefined && isUnexplained) return;
    const isSameBoot = before?.bootId === bootId;
    const wasEnabled = isEnabled(unit) || (isSameBoot && before.wasEnabled);
    const earlierFailure = isSameBoot ? before.failedStart : '';
    const failedStart =
      unit.ActiveState === 'failed' ? (unit.InactiveExitTimestampMonotonic ?? '') : earlierFailure;
    if (isSameBoot && wasEnabled === before.wasEnabled && failedStart === before.failedStart) return;
    const isNeeded = wasEnabled || state === 'working' || state === 'broken';
    if (before !== undefined || (isNeeded && this.#memory.size < recordsMax))
      this.#memory.set(prefix + name, { bootId, wasEnabled, failedStart } satisfies LastSeen);
  }

  forget(name: string): void {
    this.records.forget(name);
    this.#memory.delete(prefix + name);
  }

  keepOnly(names: Iterable<string>): void {
    const kept = new Set(names);
    this.records.keepOnly(kept);
    for (const key of this.#memory.keys()) {
      if (key.startsWith(prefix) && !kept.has(key.slice(prefix.length))) this.#memory.delete(key);
    }
  }
}
