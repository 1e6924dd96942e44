/** Reads the properties of systemd units together with those of their timers, without which a job cannot be judged. */
import type { Sandbox } from '../script/sandbox.ts';
import type { RunContext } from '../types/check-type.ts';
import { type ShownUnit, show } from '../types/systemctl.ts';
import { timerNamesOf } from './purpose.ts';

/** Returns the named units, followed by their timers that are not among them, or an error text. */
export async function showWithTimers(
  names: readonly string[],
  sandbox: Sandbox,
  context: RunContext,
): Promise<ShownUnit[] | string> {
  const units = names.length === 0 ? [] : await show(names, sandbox, context);
  if (typeof units === 'string') return units;
  const missing = units.flatMap(timerNamesOf).filter((name) => !names.includes(name));
  const timers = missing.length === 0 ? [] : await show(missing, sandbox, context);
  return typeof timers === 'string' ? timers : [...units, ...timers];
}
