/** The options with which `checks` and `problems` select their rows. */
import { type Command, Option } from 'commander';
import { shownCheckName, storedCheckId } from '../../proto/wording/plain-words.ts';
import type { Api } from './http-api.ts';
import {
  type CheckNames,
  checkNameFields,
  checksNamed,
  checksOfNode,
  findKubernetesItem,
  isKnownName,
  requireName,
  requireNode,
  splitPath,
} from './names.ts';

export interface Selection {
  readonly site?: string;
  readonly node?: string;
  readonly service?: string;
  readonly check?: string;
}

/** Adds `--node`, `--site`, `--service` and `--check`. `rows` is the word for what the command lists. */
export function withSelection(command: Command, rows: string): Command {
  return command
    .option('--node <name>', `only ${rows} of this node`)
    .addOption(new Option('--site <name>', `only ${rows} that belong to this site`).conflicts('local'))
    .option('--service <name>', `only ${rows} of this service`)
    .option('--check <id>', `only ${rows} with this check id or name`);
}

/**
 * Whether a row matches all options. `--check disks` also matches the items of that check, such as
 * `disks:/var`.
 */
export function isSelected(row: CheckNames, { node, service, check }: Selection): boolean {
  const { Node, ServiceID, ServiceName, CheckID, Name = '' } = row;
  const checkNames = [CheckID, Name, shownCheckName(Name), ServiceID, ServiceName];
  return (
    (node === undefined || node === Node) &&
    (service === undefined || service === ServiceID || service === ServiceName) &&
    (check === undefined || checkNames.includes(storedCheckId(check)) || CheckID.startsWith(`${check}:`))
  );
}

/** Returns a filter expression for the items of a check, such as `disks:/var` for `disks`. */
export function itemsFilter(field: 'Check' | 'CheckID', check: string): string {
  return `${field} contains ${JSON.stringify(`${check}:`)}`;
}

/** Throws `Exit` for a misspelled name. Call it for an empty result, which would otherwise look healthy. */
export async function requireSelected(api: Api, { node, service, check }: Selection): Promise<void> {
  if (node !== undefined) await requireNode(api, node);
  if (service !== undefined) await requireName(api, 'service', ['ServiceID', 'ServiceName'], service);
  if (check !== undefined) await requireName(api, 'check', [...checkNameFields, 'Name'], check);
}

/** Turns NODE/CHECK, or the NAMESPACE/NAME of a workload, into options. Returns undefined for other names. */
export async function selectionOfPath(
  api: Api,
  name: string | undefined,
  options: Selection,
): Promise<Selection | undefined> {
  const [node, check] = splitPath(name ?? '');
  if (check === '' || (options.node ?? options.check) !== undefined) return undefined;
  if (await isKnownName(api, ['Node'], node)) return { node, check: await withoutService(api, node, check) };
  return options.site === undefined ? findKubernetesItem(api, `${node}/${check}`) : undefined;
}

/**
 * `rollcall events` prints a check as NODE/SERVICE/CHECK. Returns the id of the check for the part after
 * NODE.
 */
async function withoutService(api: Api, node: string, name: string): Promise<string> {
  const named = name.includes('/') ? checksNamed(await checksOfNode(api, node), name) : [];
  return named.length === 1 ? named[0]!.CheckID : name;
}
