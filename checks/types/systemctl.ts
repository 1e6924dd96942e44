/** Reads the state of systemd units with the program `systemctl`. */
import { constants } from 'node:os';
import { textOf } from '../output-buffer.ts';
import type { Sandbox } from '../script/sandbox.ts';
import type { RunContext } from './check-type.ts';
import type { SeenExit } from './restart-history.ts';

const properties = [
  'Id',
  'Type',
  'LoadState',
  'ActiveState',
  'SubState',
  'Result',
  'NRestarts',
  'Restart',
  'RestartUSec',
  'ConditionResult',
  'ConsistsOf',
  'Wants',
  'NotifyAccess',
  'RuntimeMaxUSec',
  'ExecMainStatus',
  'ExecMainStartTimestampMonotonic',
  'ExecMainExitTimestampMonotonic',
  'ActiveExitTimestampMonotonic',
  'ExecMainCode',
  'InactiveExitTimestampMonotonic',
  'ConditionTimestampMonotonic',
  'InactiveEnterTimestampMonotonic',
  'StateChangeTimestampMonotonic',
  'BindsTo',
  'Job',
  'RemainAfterExit',
  'UnitFileState',
  'FragmentPath',
  'BusName',
  'WantedBy',
  'RequiredBy',
  'UpheldBy',
  'TriggeredBy',
  'Conflicts',
  'ConflictedBy',
  'Accept',
  'Where',
  'Unit',
  'TimersCalendar',
  'TimersMonotonic',
  'LastTriggerUSecMonotonic',
] as const;
/**
 * All properties of a systemd unit. A property is '' if this type of unit or this version of systemd lacks
 * it.
 */
export type ShownUnit = Readonly<Record<(typeof properties)[number], string>> & {
  /** How the service has failed, such as `exit code 1` or `signal SIGSEGV`, if that is known. */
  readonly exit?: string;
};
/** A systemd unit. The list of all units has only the id and the three states of each. */
export type Unit = Pick<ShownUnit, 'Id' | 'LoadState' | 'ActiveState' | 'SubState'> & Partial<ShownUnit>;

/**
 * Maximum size of the output of `systemctl`, enough for a list of 10,000 units. Memory is only allocated for
 * what systemctl really prints.
 */
const outputBytesMax = 8 * 1024 * 1024;

export const showArguments = ['show', `--property=${properties.join(',')}`, '--'];
/** A pattern finds the parts of a unit in the list, and so need not read them in every run. */
export const showWithoutPartsArguments = showArguments.map((text) => text.replace(',ConsistsOf,Wants', ''));
export const listArguments = ['list-units', '--all', '--full', '--plain', '--no-legend'];

/** Reads the properties of units with `systemctl show`. Returns at least one unit, or an error text. */
export async function show(
  names: readonly string[],
  sandbox: Sandbox,
  context: RunContext,
  args = showArguments,
): Promise<ShownUnit[] | string> {
  const { text, isComplete } = await systemctl([...args, ...names], sandbox, context);
  const units = text
    .split('\n\n')
    .map(parseUnit)
    .filter((unit) => unit.ActiveState !== '');
  if (!isComplete || units.length === 0) return text || 'no output from systemctl';
  let readsLeft = commandReadsMax;
  for (const [at, unit] of units.entries()) {
    if (!['exit-code', 'signal', 'core-dump'].includes(unit.Result)) continue;
    // The codes are those of waitid(2), in which 1 means that the process has exited.
    const hasExited = unit.ExecMainCode === '1';
    if (Number(unit.ExecMainStatus) > 0 && hasExited === (unit.Result === 'exit-code'))
      units[at] = { ...unit, exit: exitText(hasExited, unit.ExecMainStatus) };
    else if (unit.Id.endsWith('.service') && readsLeft-- > 0)
      units[at] = { ...unit, exit: await failedCommandOf(unit.Id, sandbox, context) };
  }
  return units;
}

/** For how many services one call of `show` asks which of their commands has failed. */
const commandReadsMax = 5;

/**
 * Returns how a command has failed that is not the main process, such as `nginx -t` in `ExecStartPre=`, or ''. These
 * properties are read apart, because the arguments in them can have the empty lines that otherwise separate units.
 */
async function failedCommandOf(name: string, sandbox: Sandbox, context: RunContext): Promise<string> {
  const { text } = await systemctl(
    ['show', '--property=ExecStartPre,ExecStart', '--', name],
    sandbox,
    context,
  );
  const failed = /ignore_errors=no ; [^{}]* code=(\w+) ; status=([1-9]\d*)/.exec(text);
  return failed === null ? '' : exitText(failed[1] === 'exited', failed[2]!);
}

function exitText(hasExited: boolean, status: string): string {
  const signal = Object.entries(constants.signals).find(([, number]) => number === Number(status))?.[0];
  return hasExited ? `exit code ${status}` : `signal ${signal ?? status}`;
}

/** A line of `systemctl list-units`: the id of a unit and its three states, followed by a description. */
const unitLines = /^(\S+\.[a-z]+) +(\S+) +(\S+) +(\S+)/gm;

/**
 * Lists the units that systemd has in memory, which includes all that run or have failed. Returns a table
 * with at least one unit for `parseUnitTable`, or an error text.
 */
export async function listUnits(
  sandbox: Sandbox,
  context: RunContext,
): Promise<{ readonly table: string } | string> {
  const { text, isComplete } = await systemctl(listArguments, sandbox, context);
  return isComplete && text.search(unitLines) !== -1 ? { table: text } : text || 'no output from systemctl';
}

export function parseUnitTable(table: string): Unit[] {
  return Array.from(table.matchAll(unitLines), (columns) => ({
    Id: columns[1]!,
    LoadState: columns[2]!,
    ActiveState: columns[3]!,
    SubState: columns[4]!,
  }));
}

/**
 * Returns the targets of the list that systemd is about to reach, such as `multi-user.target` during a boot.
 */
export function pendingTargetsIn(table: string): string[] {
  return Array.from(table.matchAll(/^(\S+\.target) +loaded +inactive +dead +start /gm), ([, name]) => name!);
}

/** Runs systemctl. If it did not print a complete answer, `text` says why. */
export async function systemctl(
  args: readonly string[],
  sandbox: Sandbox,
  context: RunContext,
): Promise<{ readonly text: string; readonly isComplete: boolean }> {
  const failure = (text: string) => ({ text, isComplete: false });
  const run = await sandbox.run(
    { args: ['systemctl', ...args], cwd: '/', env: { LC_ALL: 'C', TZ: 'UTC' }, isSystemTool: true },
    { ...context, outputBytesMax },
  );
  if (!run.ok) return failure(`os_service checks need systemctl: ${run.reason}`);
  const { timedOut, exitCode, output, outputBytes } = run.result;
  if (timedOut) return failure(`systemctl did not answer within ${context.timeoutMs} ms`);
  if (outputBytes > outputBytesMax) return failure('systemctl printed more than 8 MiB');
  return { text: textOf(output).trim(), isComplete: exitCode === 0 };
}

const emptyUnit = Object.fromEntries(properties.map((name) => [name, ''])) as ShownUnit;

/** Parses lines such as `ActiveState=failed`. Other lines, such as warnings of systemctl, are ignored. */
function parseUnit(text: string): ShownUnit {
  const unit: Record<string, string> = { ...emptyUnit };
  for (const line of text.split('\n')) {
    const nameEnd = line.indexOf('=');
    const name = line.slice(0, Math.max(0, nameEnd));
    if (unit[name] === '') unit[name] = line.slice(nameEnd + 1);
    // A timer has one line for each of its settings.
    else if (name.startsWith('Timers')) unit[name] += line.slice(nameEnd + 1);
  }
  return unit as ShownUnit;
}

/**
 * Splits a list of unit names. systemctl puts names that contain a backslash in quotes and doubles the
 * backslash, which is undone here.
 */
export function namesIn(list = ''): string[] {
  return (list.match(/[^\s"]+/g) ?? []).map((name) => name.replaceAll('\\\\', '\\'));
}

export function waitsForRestart(unit: Unit): boolean {
  return unit.SubState.includes('auto-restart');
}

/**
 * Returns what the properties tell about the last exit of a service, or undefined if they tell nothing.
 * systemd forgets the result of a process when it starts the next one.
 */
export function lastExitOf(unit: Unit): SeenExit | undefined {
  if (!waitsForRestart(unit)) return unit.Restart === 'on-success' ? { isClean: true } : undefined;
  const isClean = unit.Result === 'success';
  // After a clean exit, ignore the restarts of a service for an hour if its `RestartSec` is a second or more.
  // The long time is safe: if such a service begins to crash, the check soon sees it waiting for a restart,
  // and reads the failed exit then.
  const waitsLong = /\d(?:s|min|h|d)\b/.test(unit.RestartUSec ?? '');
  return waitsLong ? { isClean, validMs: 3_600_000 } : { isClean };
}

/** The number of automatic restarts since the unit was last started by a command or by another unit. */
export function restartsOf(unit: Unit): number {
  return Number(unit.NRestarts ?? 0);
}

/** Returns a text such as `failed (failed), result: exit-code (exit code 1), restarts: 5`. */
export function describe(unit: Unit): string {
  let text = `${unit.ActiveState} (${unit.SubState})`;
  if (unit.LoadState !== 'loaded') text += `, unit file: ${unit.LoadState}`;
  if (unit.Result && unit.Result !== 'success') text += `, result: ${unit.Result}`;
  if (unit.exit) text += ` (${unit.exit})`;
  if (restartsOf(unit) > 0) text += `, restarts: ${unit.NRestarts}`;
  return text;
}
