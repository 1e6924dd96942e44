/**
 * Checks all systemd units that match a pattern, such as `os_service: "*"`. A stopped unit passes, because a
 * pattern does not say which units must run. A unit is critical if it has failed or keeps restarting.
 */
import type { HostFacts } from '../../proto/check-host.ts';
import type { Clock } from '../../proto/host.ts';
import type { ItemPattern } from '../../proto/schema/definitions/pattern.ts';
import { truncateOutput } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import {
  type CheckResult,
  type CheckType,
  critical,
  type ItemResult,
  passing,
  type RunContext,
  warning,
} from './check-type.ts';
import { foundItems, selectorOf } from './items.ts';
import { loopWindowMs, RestartHistory, restartsInLoopMin } from './restart-history.ts';
import {
  describe,
  lastExitOf,
  listUnits,
  parseUnitTable,
  restartsOf,
  show,
  type Unit,
  waitsForRestart,
} from './systemctl.ts';

/** How long a service may take to become active again after a crash. One crash with a quick restart is no problem. */
const recoveryMsMax = 60_000;
/** The exit code of a program, such as Java or a shell, that ends because it got SIGTERM. */
const exitCodeAfterSigterm = '143';

/** What earlier runs have seen of a service that is running or about to be restarted. */
interface Observed {
  readonly history: RestartHistory;
  /** When the check first saw the service. `firstRestarts` is the service's restart counter at that time. */
  readonly firstSeenMs: number;
  readonly firstRestarts: number;
  /** When the service was first seen down after a crash. Null once it is active again. */
  downSinceMs: number | null;
  restarts: number;
}

/**
 * What a check derives from a list of units. It is reused until the list changes. Otherwise each run would leave the
 * objects of hundreds of units in the old generation of the heap, which an idle agent collects only every few hours.
 */
interface Selection {
  /** The list as systemctl has printed it. */
  readonly table: string;
  /** The result of each unit that matches the pattern, judged by the list alone. */
  readonly items: readonly ItemResult[];
  /** The matching units that the list alone cannot judge, because they have failed or may restart. */
  readonly unitsToShow: readonly Unit[];
  /** What the check has seen of each of these services, keyed by the name of the unit. */
  readonly observed: Map<string, Observed>;
}

export function osServicePatternCheck(
  sandbox: Sandbox,
  clock: Pick<Clock, 'nowMs'>,
  facts: Pick<HostFacts, 'file'>,
): CheckType<ItemPattern> {
  const selections = new WeakMap<ItemPattern, Selection>();
  return {
    async run(pattern, context) {
      const list = await listUnits(sandbox, context);
      if (typeof list === 'string') return listingFailure(list, facts, context);
      const previous = selections.get(pattern);
      const selection = list.table === previous?.table ? previous : select(pattern, list.table, previous);
      selections.set(pattern, selection);

      const units = await withProperties(selection.unitsToShow, sandbox, context);
      if (typeof units === 'string') return listingFailure(units, facts, context);
      const nowMs = clock.nowMs();
      const { observed } = selection;
      for (const unit of units) {
        if (!mayRestart(unit)) observed.delete(unit.Id);
        else if (!observed.has(unit.Id)) observed.set(unit.Id, firstSight(unit, nowMs));
      }
      const judged = new Map(units.map((unit) => [unit.Id, judge(unit, observed.get(unit.Id), nowMs)]));
      const items = selection.items.map((item) => {
        const result = judged.get(item.name);
        return result === undefined ? item : { name: item.name, ...result };
      });
      return foundItems('unit', items);
    },
  };
}

function select(pattern: ItemPattern, table: string, previous: Selection | undefined): Selection {
  const isSelected = selectorOf(pattern);
  // Devices and slices cannot fail. A unit that is not found and inactive is only a name that another unit mentions.
  const units = parseUnitTable(table).filter(
    ({ Id, LoadState, ActiveState }) =>
      !/\.(?:device|slice)$/.test(Id) &&
      (LoadState !== 'not-found' || ActiveState !== 'inactive') &&
      isSelected(Id, Id.replace(/\.service$/, '')),
  );
  const items = units.map((unit) => ({ name: unit.Id, ...judgeState(unit) }));
  // Read the detailed properties only of units that have failed or may be restarting. Reading them for all
  // units would take systemd ten times as long as listing the units.
  const unitsToShow = units.filter((unit) => unit.ActiveState === 'failed' || mayRestart(unit));
  const observed = new Map<string, Observed>();
  for (const { Id } of unitsToShow) {
    const before = previous?.observed.get(Id);
    if (before !== undefined) observed.set(Id, before);
  }
  return { table, items, unitsToShow, observed };
}

/** Returns the same units with all their properties, or an error text. */
async function withProperties(
  units: readonly Unit[],
  sandbox: Sandbox,
  context: RunContext,
): Promise<Unit[] | string> {
  const names = units.map(({ Id }) => Id);
  const shown = names.length === 0 ? [] : await show(names, sandbox, context);
  if (typeof shown === 'string') return shown;
  const byName = new Map(shown.map((unit) => [unit.Id, unit]));
  return units.map((unit) => byName.get(unit.Id) ?? unit);
}

/**
 * Returns the check result if `systemctl` could not list the units. The result is passing on a host without
 * systemd, such as most containers.
 */
async function listingFailure(
  reason: string,
  facts: Pick<HostFacts, 'file'>,
  context: RunContext,
): Promise<CheckResult> {
  // The folder exists exactly while systemd is the init system; see sd_booted(3).
  const isWithoutSystemd =
    /need systemctl|not been booted with systemd|Running in chroot/.test(reason) &&
    (await facts.file('/run/systemd/system').then(
      () => false,
      (error: NodeJS.ErrnoException) => error.code === 'ENOENT',
    ));
  if (isWithoutSystemd) return passing('This host does not run systemd, so it has no units', { items: [] });
  const advice = /connect to .*bus/.test(reason)
    ? '. Without root, systemctl needs D-Bus (the package dbus).'
    : '';
  return warning(truncateOutput(`The units cannot be listed: ${reason}${advice}`, context.outputBytesMax));
}

/** Whether the unit is a service that has a process, or is about to get one. */
function mayRestart({ Id, ActiveState, SubState }: Unit): boolean {
  return Id.endsWith('.service') && !['inactive', 'failed'].includes(ActiveState) && SubState !== 'exited';
}

function firstSight(unit: Unit, nowMs: number): Observed {
  const restarts = restartsOf(unit);
  return {
    history: new RestartHistory(),
    firstSeenMs: nowMs,
    firstRestarts: restarts,
    downSinceMs: null,
    restarts,
  };
}

function outputOf(unit: Unit): string {
  return `Unit ${unit.Id}: ${describe(unit)}`;
}

function isStartingOrStopping({ ActiveState }: Unit): boolean {
  return ActiveState === 'activating' || ActiveState === 'deactivating';
}

/** Judges a unit that is not being restarted, so that only its current state matters. */
function judgeState(unit: Unit): CheckResult {
  const text = outputOf(unit);
  if (unit.ActiveState === 'failed') {
    // A unit that was deleted or masked passes, although systemd keeps showing its old state `failed`.
    if (['not-found', 'masked'].includes(unit.LoadState)) return passing(text);
    return failedWhileStopped(unit) ? passing(`${text}, after it was told to stop`) : critical(text);
  }
  // While a unit is starting or stopping, the result is inconclusive, which keeps the current status. For
  // example, a backup that failed yesterday and is now running again has not recovered until it succeeds.
  return passing(text, { isInconclusive: isStartingOrStopping(unit) });
}

/** Judges any unit, and updates `observed`, which only a service that may restart has. */
function judge(unit: Unit, observed: Observed | undefined, nowMs: number): CheckResult {
  if (observed === undefined) return judgeState(unit);
  const text = outputOf(unit);
  const isChanging = isStartingOrStopping(unit);
  const restarts = restartsOf(unit);
  const hasCrashed = waitsForRestart(unit) && unit.Result !== 'success';
  const isLoop = observed.history.isLoopAfter(restarts, nowMs, lastExitOf(unit));
  // Also detect a crash by a growing restart counter. A service that hangs in each start is nearly always
  // `activating`, so the check rarely sees it waiting for a restart.
  const isStartingAgain = restarts > observed.restarts && !observed.history.exitsCleanly;
  observed.restarts = restarts;
  if (!isChanging) observed.downSinceMs = null;
  else if (hasCrashed || isStartingAgain) observed.downSinceMs ??= nowMs;

  if (isLoop || (hasCrashed && crashesQuickly(unit))) return critical(`${text}; it keeps restarting`);
  if (nowMs - (observed.downSinceMs ?? nowMs) >= recoveryMsMax)
    return critical(`${text}; it has not come back after a crash`);
  // Keep the current status for the first five minutes if the service had restarts before the check first saw
  // it. Those restarts may be recent, and a restart of the agent must not end the problem of a crash loop.
  const mayStillLoop =
    observed.firstRestarts > 0 &&
    restarts >= observed.firstRestarts &&
    nowMs - observed.firstSeenMs < loopWindowMs;
  return passing(text, { isInconclusive: isChanging || mayStillLoop });
}

/**
 * Recognizes a crash loop in a single run of the check: the service has been restarted three times or more, and its
 * last process lived for less than 100 s, so that three such processes fit into five minutes.
 */
function crashesQuickly(unit: Unit): boolean {
  const livedUs = Number(unit.ExecMainExitTimestampMonotonic) - Number(unit.ExecMainStartTimestampMonotonic);
  return restartsOf(unit) >= restartsInLoopMin && livedUs / 1_000 < loopWindowMs / restartsInLoopMin;
}

/**
 * Whether a service is `failed` only because it did not end cleanly after `systemctl stop`. For example, Java then
 * exits with code 143. Such a service left the state `active` before its process ended; in a crash, the order is the
 * reverse.
 */
function failedWhileStopped(unit: Unit): boolean {
  const leftActiveUs = Number(unit.ActiveExitTimestampMonotonic);
  const wasStopping =
    Number(unit.ExecMainStartTimestampMonotonic) <= leftActiveUs &&
    leftActiveUs < Number(unit.ExecMainExitTimestampMonotonic);
  // systemd also stops a service for its own reasons: the watchdog, a lack of memory, or `RuntimeMaxSec`.
  const isStoppedBySystemd =
    !['exit-code', 'signal', 'timeout'].includes(unit.Result ?? '') || unit.RuntimeMaxUSec !== 'infinity';
  // A service that talks to systemd can begin to stop by itself, for example after a fatal error.
  const canStopItself = unit.NotifyAccess !== 'none' || unit.Type === 'dbus';
  return (
    wasStopping && !isStoppedBySystemd && (!canStopItself || unit.ExecMainStatus === exitCodeAfterSigterm)
  );
}
