/** Names that people type. A misspelled one is an error with a suggestion, and the name of a service stands for its checks. */
import { serfHealth } from '../../proto/schema/constants.ts';
import { suggest } from '../../proto/text/suggest.ts';
import type { ApiCheck, ApiMember, ApiNode } from '../http/consul/row-schemas.ts';
import { type Api, parseJson } from './http-api.ts';
import { Exit, exitFailed, type Io, stripControlChars } from './terminal.ts';

export const nodesHidden =
  'Access control hides all nodes: set --token or ROLLCALL_HTTP_TOKEN to a token with node:read.';

export type CheckNames = Pick<ApiCheck, 'Node' | 'CheckID'> & Partial<ApiCheck>;

/** Throws `Exit` if there is no such node. Members are used while no server responds. Without any names, every node is accepted. */
export async function requireNode(api: Api, name: string): Promise<void> {
  const members = await memberNames(api);
  if (members?.includes(name)) return;
  const known =
    (await list<ApiNode>(api, '/v1/catalog/nodes?stale'))?.map(({ Node }) => Node) ?? members ?? [];
  if (known.length > 0 && !known.includes(name)) throw unknownName('node', name, known);
}

/** Call it for an empty result, which must not look like a healthy cluster. An agent always knows itself as a member. */
export async function warnIfHidden(api: Api, io: Io): Promise<void> {
  if ((await memberNames(api))?.length === 0) await io.printError(`rollcall: ${nodesHidden}\n`);
}

export async function memberNames(api: Api): Promise<string[] | undefined> {
  return (await list<ApiMember>(api, '/v1/agent/members'))?.map(({ Name }) => Name);
}

/** Empty if the catalog cannot be read. */
export async function catalogChecks(api: Api): Promise<readonly CheckNames[]> {
  return (await list<CheckNames>(api, '/v1/health/state/any?stale')) ?? [];
}

export function namesOf({ CheckID, ServiceID = '', ServiceName = '' }: CheckNames): string[] {
  return [CheckID, ServiceID, ServiceName].filter((name) => name !== '');
}

/** The checks with this id; without any, those of the service with this id or name. */
export function checksNamed<Check extends CheckNames>(checks: readonly Check[], name: string): Check[] {
  const exact = checks.filter(({ CheckID }) => CheckID === name);
  return exact.length > 0 ? exact : checks.filter((check) => namesOf(check).includes(name));
}

/**
 * What `NODE`, `NODE/CHECK` or `NODE/SERVICE` names; `CheckID` is '' for the node itself. Check ids may contain slashes, names of nodes do not.
 * Throws `Exit` for an unknown name.
 */
export async function findTargets(api: Api, text: string): Promise<CheckNames[]> {
  const [, Node = '', name] = /^([^/]*)(?:\/(.*))?$/s.exec(text)!;
  await requireNode(api, Node);
  if (name === undefined || name === serfHealth) return [{ Node, CheckID: '' }];
  const checks = (await catalogChecks(api)).filter((check) => check.Node === Node);
  if (checks.length === 0) return [{ Node, CheckID: name }];
  const named = checksNamed(checks, name);
  if (named.length === 0) throw unknownName('check or service', name, checks.flatMap(namesOf));
  return named;
}

/** Undefined if the agent cannot answer, or may not: a suggestion is not worth another error. */
export async function list<Item>(api: Api, path: string): Promise<readonly Item[] | undefined> {
  try {
    // Consul's API has lists, maps by id, and null for an empty list.
    return Object.values(parseJson<Record<string, Item> | null>(await api.get(path), api.base) ?? {});
  } catch (error) {
    if (error instanceof Exit) return undefined;
    throw error;
  }
}

/** `unknown node "wbe-1": did you mean "web-1"?` */
export function unknownName(what: string, name: string, known: Iterable<string>): Exit {
  const near = suggest(name, known);
  const hint = near === undefined ? '' : `: did you mean "${near}"?`;
  return new Exit(exitFailed, stripControlChars(`unknown ${what} "${name}"${hint}`));
}
