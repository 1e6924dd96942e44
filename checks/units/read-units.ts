/**
 * Reads the properties of systemd units together with those of the units without which they cannot be judged.
 */
import { namesIn, type ShownUnit } from '../types/systemctl.ts';
import { timerNamesOf } from './purpose.ts';
import { lacksNextTime } from './stalled-timer.ts';

/**
 * Returns the named units, followed by their timers, their jobs and the units that may have stopped them, or
 * an error text.
 */
export async function showWithRelated(
  names: readonly string[],
  show: (names: readonly string[]) => Promise<ShownUnit[] | string>,
): Promise<ShownUnit[] | string> {
  const units: ShownUnit[] = [];
  const asked: string[] = [];
  let missing = names;
  while (missing.length > 0) {
    const shown = await show(missing);
    if (typeof shown === 'string') return shown;
    units.push(...shown);
    asked.push(...missing);
    missing = shown.flatMap(relatedNamesOf).filter((name) => !asked.includes(name));
  }
  return units;
}

function relatedNamesOf(unit: ShownUnit): string[] {
  if (lacksNextTime(unit)) return [unit.Unit || unit.Id.replace(/timer$/, 'service')];
  const timers = timerNamesOf(unit);
  return unit.ActiveState === 'active' ? timers : [...timers, ...namesIn(unit.BindsTo)];
}
