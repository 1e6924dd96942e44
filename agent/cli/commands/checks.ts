/** `rollcall checks`: the checks of the catalog, or with `--local` those of one agent. */

import { Command, Option } from 'commander';
import { serfHealth } from '../../../proto/schema/constants.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { shownCheckId, storedCheckId } from '../../../proto/wording/plain-words.ts';
import type { ApiLocalCheck, ApiCheck as CatalogCheck } from '../../api/http/consul/row-schemas.ts';
import { apiOf, printJson, type SharedOptions, withAgent } from '../common-options.ts';
import { type Api, HttpError } from '../http-api.ts';
import {
  awaySentences,
  isOutdated,
  kindColumn,
  readAwayHosts,
  readFailedNodes,
  readSiteNodes,
} from '../listed-nodes.ts';
import { anyEquals, requireNode, similarNames, unknownName, warnIfHidden } from '../names.ts';
import { timeOrAge } from '../output/age.ts';
import { printTable } from '../output/table.ts';
import { wrap } from '../output/width.ts';
import {
  isSelected,
  itemsFilter,
  requireSelected,
  type Selection,
  selectionOfPath,
  withSelection,
} from '../selection.ts';
import { type Io, stripControlChars } from '../terminal.ts';
import { type WatchOptions, watch, withWatch } from '../watch.ts';

type AddedKeys = 'RollcallStatus' | 'LastChange' | Exclude<keyof ApiLocalCheck, keyof CatalogCheck>;
/**
 * A check as this command receives it from the API. Some keys are optional: Consul agents do not send the
 * keys that rollcall adds, and keys such as `Interval` are sent only with `--local`.
 */
type ApiCheck = Omit<ApiLocalCheck, AddedKeys> &
  Partial<Pick<ApiLocalCheck, AddedKeys> & Pick<CatalogCheck, 'OutputLive' | 'OutputTime'>>;

interface Options extends SharedOptions, WatchOptions, Selection {
  readonly local?: boolean;
  readonly stale?: boolean;
  readonly status?: string;
}

/** An output that is older than this is shown with its age. */
const freshMs = 60_000;
const nameFields = ['Node', 'ServiceID', 'ServiceName', 'CheckID', 'Name'] as const;
/** The check statuses, from worst to best. */
const order = ['critical', 'stale', 'warning', 'maintenance', 'pending', 'passing'];

export function command(io: Io): Command {
  return withSelection(withWatch(withAgent(new Command())), 'checks')
    .argument(
      '[name]',
      'only checks of this node or service, or with this id or name; shows the whole output',
    )
    .option('--local', 'only checks of this agent; needs no server')
    .addOption(new Option('--stale', 'read from any server, also without a leader').conflicts('local'))
    .addOption(new Option('--status <status>', 'only checks with this status').choices(order))
    .action((name: string | undefined, options: Options) =>
      watch(options, io, (screen) => show(name && storedCheckId(name), options, screen)),
    );
}

async function show(name: string | undefined, options: Options, io: Io): Promise<void> {
  const api = apiOf(options, io);
  const path = options.local ? undefined : await selectionOfPath(api, name, options);
  if (path !== undefined) return show(undefined, { ...options, ...path }, io);
  const found = await (options.local ? readLocal(api, options, io) : read(name, options, api));
  const named =
    name === undefined
      ? found
      : found.filter((check) => name === check.Node || isSelected(check, { check: name }));
  const isAboutHosts =
    !options.local && (options.status === undefined || (options.node ?? name) !== undefined);
  const ofSite = options.site === undefined ? null : await readSiteNodes(api, options.site);
  const allAway = isAboutHosts ? await readAwayHosts(api, options.node ?? name) : [];
  const away = allAway.filter(({ Name }) => ofSite?.has(Name) ?? true);
  if (found.length === 0) await warnIfHidden(api, io);
  if (options.node !== undefined && found.every(({ Node }) => Node !== options.node)) {
    await requireNode(api, options.node);
  }
  if (name !== undefined && named.length === 0 && away.length === 0) {
    const known = options.local ? found.flatMap(namesOf) : await similarNames(api, nameFields, name);
    if (!known?.includes(name))
      throw unknownName('node, service or check', name, known ?? [], options.local ? undefined : known?.[0]);
  }
  const failed = options.local || named.length === 0 ? new Set() : await readFailedNodes(api);
  const isOld = (check: ApiCheck) => isOutdated(check.CheckID, failed.has(check.Node));
  const checks = named
    .filter((check) => !(options.status === 'passing' && isOld(check)))
    .filter((check) => isSelected(check, options) && (ofSite?.has(check.Node) ?? true))
    .filter((check) => options.status === undefined || statusOf(check) === options.status)
    .toSorted(byWorst);
  if (options.local) requireLocalNames(found, options);
  else if (checks.length === 0 && away.length === 0)
    await requireSelected(api, { ...options, node: undefined });
  const notes = awaySentences(away).map((sentence) => `${sentence}\n`);
  if (options.format === 'json') {
    await printJson(io, checks);
    return io.printError(notes.join(''));
  }
  if (checks.length === 0 && notes.length > 0) return io.print(notes.join(''));
  const kind = await kindColumn(api, options.local ? [] : checks.map(({ Node }) => Node));
  const rows = checks.map((check) => [
    `${isOld(check) ? 'was ' : ''}${statusOf(check)}${ageOf(check)}`,
    check.Node,
    ...kind.cells(check.Node),
    check.ServiceID,
    shownCheckId(check.CheckID),
    timeOrAge(check.LastChange, io.display),
    outputAgeOf(check) + causeOf(textOf(check)),
  ]);
  await printTable(io, ['Status', 'Node', ...kind.header, 'Service', 'Check', 'Since', 'Output'], rows, {
    optional: ['Service'],
  });
  if ((name ?? options.check) !== undefined) for (const check of checks) await printOutput(check, io);
  if (notes.length > 0) await io.print(`\n${notes.join('')}`);
  await warnAboutOverrides(checks, io);
}

/**
 * Warns about each host on which a local check overrides a fleet check (a check that `rollcall apply`
 * distributes to many hosts). Without the warning nobody would notice, because both look the same in the
 * table of checks.
 */
async function warnAboutOverrides(checks: readonly ApiCheck[], io: Io): Promise<void> {
  const overriding = checks.filter((check) => check.Definition?.OverridesFleetCheck === true);
  for (const id of new Set(overriding.map(({ CheckID }) => CheckID))) {
    const hosts = joinNames(overriding.filter(({ CheckID }) => CheckID === id).map(({ Node }) => Node));
    const text = `the fleet check ${id} does not run on ${hosts}, because a local check has the same id`;
    await io.printError(`warning: ${stripControlChars(text)}\n`);
  }
}

/** Prints a check's whole output. The table shows only its first line. */
async function printOutput(check: ApiCheck, io: Io): Promise<void> {
  const text = textOf(check).trimEnd();
  if (text === '') return;
  const lines = text
    .split(/\r?\n/)
    .flatMap((line) => wrap(stripControlChars(line), io.display.columns - 4))
    .map((line) => `  | ${line}\n`);
  await io.print(`\n${stripControlChars(`${check.Node}/${shownCheckId(check.CheckID)}`)}\n${lines.join('')}`);
}

/**
 * Throws `Exit` if none of the agent's own checks matches an option, because an empty list would look
 * healthy.
 */
function requireLocalNames(own: readonly ApiCheck[], options: Selection): void {
  for (const key of ['node', 'service', 'check'] as const) {
    const name = options[key];
    if (name !== undefined && !own.some((check) => isSelected(check, { [key]: name })))
      throw unknownName(`local ${key}`, name, own.flatMap(namesOf));
  }
}

function textOf(check: ApiCheck): string {
  return statusOf(check) === 'maintenance' ? check.Notes : check.Output;
}

function namesOf(check: ApiCheck): string[] {
  return nameFields.map((field) => check[field]).filter(Boolean);
}

/**
 * Fetches the checks of the agent. Without a server, the agent may be unable to verify the token, as with
 * `acl.down_policy: deny`. It always accepts its recovery token, which may not read services.
 */
async function readLocal(api: Api, options: Options, io: Io): Promise<readonly ApiCheck[]> {
  const readWith = async (reader: Api) => Object.values(await reader.json('/v1/agent/checks'));
  return readWith(api).catch(async (error: unknown) => {
    if (!(error instanceof HttpError) || error.status < 500) throw error;
    const checks = await readWith(apiOf(options, io, 'recovery'));
    await io.printError(
      'warning: the checks of services are left out, because no server can verify the token\n',
    );
    return checks;
  });
}

/**
 * Fetches the checks, filtered by the servers as far as possible. The caller must filter by status again,
 * because the API uses Consul's statuses: a request for `critical` also returns checks that are stale or in
 * maintenance.
 */
async function read(name: string | undefined, options: Options, api: Api): Promise<readonly ApiCheck[]> {
  const { node, service, status = 'any' } = options;
  const query = {
    output: 'live',
    stale: options.stale ? '' : undefined,
    filter: name
      ? `${anyEquals(nameFields, name)} or ${itemsFilter('CheckID', name)}`
      : service && anyEquals(['ServiceID', 'ServiceName'], service),
  };
  if (node) return api.json(`/v1/health/node/${encodeURIComponent(node)}`, query);
  return api.json(`/v1/health/state/${status === 'maintenance' ? 'critical' : status}`, query);
}

function byWorst(a: ApiCheck, b: ApiCheck): number {
  return (
    rank(a) - rank(b) ||
    compareNames(a.Node, b.Node) ||
    compareNames(a.ServiceID, b.ServiceID) ||
    compareNames(a.CheckID, b.CheckID)
  );
}

/**
 * Orders names without regard to case. The first call of `localeCompare` would take a tenth of this command's
 * time.
 */
function compareNames(a: string, b: string): number {
  const [first, second] = [a.toLowerCase(), b.toLowerCase()];
  if (first !== second) return first < second ? -1 : 1;
  // Names that differ only in case are different names, whose checks must not be mixed.
  return Number(a > b) - Number(a < b);
}

function statusOf(check: ApiCheck): string {
  return check.RollcallStatus ?? check.Status;
}

/**
 * Returns a suffix such as " (5 min old)" if the status was restored from before the agent's start, otherwise
 * ''.
 */
function ageOf({ Restored = false, LastResult = '' }: ApiCheck): string {
  if (!Restored) return '';
  return ` (${durationText(Date.now() - Date.parse(LastResult))} old)`;
}

/**
 * Returns a prefix such as "(11 min old) " for an output that is not fresh, otherwise ''. If the agent of the
 * check could not be asked, the output is from the last change of status or later, so the prefix is "(up to
 * 11 min old) ".
 */
function outputAgeOf(check: ApiCheck): string {
  const ageMs = Date.now() - Date.parse(check.OutputTime ?? '');
  // The servers write these outputs themselves, so they are always current.
  const isCurrent = check.CheckID === serfHealth || ['maintenance', 'cron_job'].includes(check.Type);
  if (isCurrent || !(ageMs >= freshMs) || check.Output.trim() === '') return '';
  return `(${check.OutputLive ? '' : 'up to '}${durationText(ageMs)} old) `;
}

function rank(check: ApiCheck): number {
  const found = order.indexOf(statusOf(check));
  return found === -1 ? 0 : found;
}
