/** What an `os_service` check remembers about its units across restarts of the agent and reboots. */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import { ItemRecords, recordsMax } from '../items/records.ts';
import type { RunContext } from '../types/check-type.ts';
import type { Unit } from '../types/systemctl.ts';
import type { HostState, LastSeen, UnitHistory, UnitObservation } from './observation.ts';
import { isDaemonLifetime, isEnabled, mustFinish } from './purpose.ts';

const prefix = 'unit-seen:';

export class UnitMemory {
  readonly records: ItemRecords;
  readonly entries: CheckMemory;

  constructor(context: Pick<RunContext, 'memory' | 'redact'>) {
    this.records = new ItemRecords('unit', context);
    this.entries = context.memory ?? new Map();
  }

  of(name: string): UnitHistory {
    return {
      record: this.records.get(name),
      lastSeen: this.entries.get(prefix + name) as LastSeen | undefined,
    };
  }

  /** Updates `LastSeen`. A unit that is inactive for no known reason keeps its facts from an earlier boot. */
  remember(name: string, unit: Unit, { state }: UnitObservation, host: HostState): void {
    const before = this.entries.get(prefix + name) as LastSeen | undefined;
    const isSameBoot = before?.bootId === host.bootId;
    const isUnexplained = unit.ActiveState === 'inactive' && (state === 'undecided' || state === 'down');
    if (before !== undefined && !isSameBoot && isUnexplained) return;
    const seen: LastSeen = {
      bootId: host.bootId,
      wasEnabled: (isSameBoot && before.wasEnabled) || isEnabled(unit),
      isDaemon:
        unit.Type !== 'oneshot' && (before?.isDaemon || (state === 'working' && runsAsDaemon(unit, host))),
      mustFinish: mustFinish(unit, host),
    };
    if (isSameBoot && haveSameFlags(seen, before)) return;
    const isNeeded =
      host.isNamed || seen.wasEnabled || seen.mustFinish || state === 'working' || state === 'broken';
    if (before !== undefined || (isNeeded && this.entries.size < recordsMax))
      this.entries.set(prefix + name, seen);
  }

  forget(name: string): void {
    this.records.forget(name);
    this.entries.delete(prefix + name);
  }

  keepOnly(names: Iterable<string>): void {
    const kept = new Set(names);
    this.records.keepOnly(kept);
    for (const key of this.entries.keys()) {
      if (key.startsWith(prefix) && !kept.has(key.slice(prefix.length))) this.entries.delete(key);
    }
  }
}

function runsAsDaemon(unit: Unit, { nowMs }: HostState): boolean {
  const startedMs = Number(unit.ExecMainStartTimestampMonotonic) / 1_000;
  return unit.SubState === 'running' && startedMs > 0 && isDaemonLifetime(unit, nowMs - startedMs);
}

function haveSameFlags(a: LastSeen, b: LastSeen): boolean {
  return a.wasEnabled === b.wasEnabled && a.isDaemon === b.isDaemon && a.mustFinish === b.mustFinish;
}
