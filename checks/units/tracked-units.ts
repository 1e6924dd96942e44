/**
 * Follows the systemd units that a pattern selects, and decides whose properties each run must read. Reading
 * them for all units would take systemd ten times as long as listing the units.
 *
 * A unit keeps its objects while its state stays the same. Otherwise each run would leave the objects of
 * hundreds of units in the old generation of the heap, which an idle agent collects only every few hours.
 */
import type { ItemPattern } from '../../proto/schema/definitions/pattern.ts';
import { type ItemResult, passing, type RunContext, withCause } from '../types/check-type.ts';
import { selectorOf } from '../types/items.ts';
import { describe, parseUnitTable, pendingTargetsIn, type Unit } from '../types/systemctl.ts';
import { withAdvice } from './advice.ts';
import { hasIgnoredName, possibleSocketOf } from './ignored-units.ts';
import { bootTarget, type HostState } from './observation.ts';
import { timerNamesOf } from './purpose.ts';
import { lacksNextTime } from './stalled-timer.ts';
import { periodMsOf } from './timer-period.ts';
import { TrackedUnit } from './tracked-unit.ts';
import { UnitMemory } from './unit-memory.ts';

/**
 * The list of units does not show that a timer could not start its job, or that a listed unit was enabled.
 */
const readJobAgainMsMax = 30 * 60_000;
const readInactiveAgainMs = 60 * 60_000;

interface Entry {
  /** The states of the unit in the list, or '' if systemd has unloaded the unit. */
  readonly listed: string;
  readonly tracked: TrackedUnit;
  /** When the properties must be read again, even if `listed` stays the same. */
  readAtMs: number;
  /** The socket whose properties show whether the unit serves one connection. */
  readonly socket: string | undefined;
  /** Null if the unit is left out. */
  item: ItemResult | null;
}

export class TrackedUnits {
  readonly #matches: (...names: string[]) => boolean;
  readonly #memory: UnitMemory;
  #entries = new Map<string, Entry>();
  #table = '';
  #active = new Set<string>();
  #bootId: string | null = null;

  constructor(pattern: ItemPattern, context: Pick<RunContext, 'memory' | 'redact'>) {
    this.#matches = selectorOf(pattern);
    this.#memory = new UnitMemory(context);
  }

  get isShuttingDown(): boolean {
    return this.#active.has('shutdown.target');
  }

  /** Takes the output of `systemctl list-units`. */
  setList(table: string): void {
    if (table === this.#table) return;
    this.#table = table;
    const units = parseUnitTable(table);
    const active = units.filter(({ ActiveState }) => ActiveState === 'active').map(({ Id }) => Id);
    this.#active = new Set([...active, ...pendingTargetsIn(table)]);
    // A unit that is not found and inactive is only a name that another unit mentions.
    const existing = units.filter(
      ({ LoadState, ActiveState }) => LoadState !== 'not-found' || ActiveState !== 'inactive',
    );
    const listed = new Map(existing.map((unit) => [unit.Id, unit]));
    const names = new Set(
      [...listed.keys(), ...this.#memory.records.names()].filter((name) => this.#isSelected(name)),
    );
    this.#memory.keepOnly(names);
    this.#entries = new Map(Array.from(names, (name) => [name, this.#entryFor(name, listed.get(name))]));
  }

  /** Returns the units whose properties `judge` needs now. */
  namesToRead(nowMs: number): string[] {
    const names = new Set(this.#bootId === null ? [bootTarget] : []);
    this.#entries.forEach(({ readAtMs, socket }, name) => {
      if (readAtMs <= nowMs) names.add(name).add(socket ?? name);
    });
    return [...names];
  }

  /** Returns the results of all selected units. The mount units for `diskPaths` are left out. */
  judge(units: readonly Unit[], diskPaths: readonly string[], nowMs: number): ItemResult[] {
    const byName = new Map(units.map((unit) => [unit.Id, unit]));
    this.#bootId ??= byName.get(bootTarget)?.InactiveExitTimestampMonotonic ?? '';
    const isActive = (name: string) => this.#active.has(name);
    const memory = this.#memory.entries;
    for (const unit of units) {
      const entry = this.#entries.get(unit.Id);
      if (entry === undefined) continue;
      const isConnection = byName.get(entry.socket ?? '')?.Accept === 'yes';
      const timers = timerNamesOf(unit).flatMap((name) => byName.get(name) ?? []);
      // The `disk` check does not trigger an automount, and so cannot see it fail.
      const isDisk = unit.Id.endsWith('.mount') && !unit.TriggeredBy && diskPaths.includes(unit.Where ?? '');
      if (isConnection || isDisk) {
        this.#memory.forget(unit.Id);
        entry.item = null;
        entry.readAtMs = nowMs + readInactiveAgainMs;
      } else this.#judgeUnit(entry, unit, { nowMs, bootId: this.#bootId, timers, units, isActive, memory });
    }
    return Array.from(this.#entries.values(), ({ item }) => item).filter((item) => item !== null);
  }

  #isSelected(name: string): boolean {
    return !hasIgnoredName(name) && this.#matches(name, name.replace(/\.service$/, ''));
  }

  #entryFor(name: string, unit: Unit | undefined): Entry {
    const before = this.#entries.get(name);
    const listed = unit === undefined ? '' : describe(unit);
    if (before?.listed === listed) return before;
    // A host can have thousands of mounts, and the list says enough about those that are mounted.
    const isPlain =
      unit?.ActiveState !== 'failed' &&
      (name.endsWith('.target') || (name.endsWith('.mount') && unit?.ActiveState === 'active')) &&
      this.#memory.records.get(name) === undefined;
    return {
      listed,
      tracked: before?.tracked ?? new TrackedUnit(this.#bootId === null),
      readAtMs: isPlain ? Number.POSITIVE_INFINITY : 0,
      socket: possibleSocketOf(name),
      item: unit ? { name, ...passing(`Unit ${name}: ${listed}`, { isInconclusive: !isPlain }) } : null,
    };
  }

  #judgeUnit(entry: Entry, unit: Unit, host: HostState): void {
    const name = unit.Id;
    const history = this.#memory.of(name);
    const observation = entry.tracked.observe(unit, host, history);
    const { state } = observation;
    const output = `Unit ${name}: ${observation.output}`;
    if (state === 'removed') {
      this.#memory.forget(name);
      // A passing result would announce a recovery.
      entry.item =
        history.record?.was === 'broken' || entry.listed === '' ? null : { name, ...passing(output) };
    } else {
      this.#memory.remember(name, unit, observation, host);
      const result = this.#memory.records.judge(name, { ...observation, state, output });
      const kind = unit.ActiveState === 'failed' ? 'unit-failed' : 'unit-problem';
      const item = { name, ...withCause(withAdvice(result, unit, host), { ...result.resultCause, kind }) };
      if (!isSameResult(item, entry.item)) entry.item = item;
    }
    // The unit may have changed between the list and its properties, and may change back before the next
    // list.
    const differsFromList = entry.listed !== '' && !output.includes(entry.listed);
    const isFailing = entry.item !== null && entry.item.status !== 'passing';
    entry.readAtMs =
      isFailing || differsFromList || entry.tracked.mayChangeUnseen ? 0 : nextReadMs(unit, host);
  }
}

function isSameResult(a: ItemResult, b: ItemResult | null): boolean {
  return a.status === b?.status && a.output === b.output && a.isInconclusive === b.isInconclusive;
}

function nextReadMs(unit: Unit, { nowMs, timers }: HostState): number {
  if (lacksNextTime(unit)) return nowMs + Math.min(periodMsOf([unit]), readJobAgainMsMax);
  if (unit.ActiveState === 'active') return Number.POSITIVE_INFINITY;
  // A unit that has failed in a stop looks the same in the list when its next start fails.
  if (unit.ActiveState === 'failed') return 0;
  return nowMs + (timers.length > 0 ? Math.min(periodMsOf(timers), readJobAgainMsMax) : readInactiveAgainMs);
}
