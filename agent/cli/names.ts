/** Names that people type. A misspelled one is an error with a suggestion, and the name of a service stands for its checks. */
import type { NameQuery } from '../../proto/rpc.ts';
import { serfHealth } from '../../proto/schema/constants.ts';
import { suggest } from '../../proto/text/suggest.ts';
import type { ApiCheck, ApiMember, ApiNode } from '../http/consul/row-schemas.ts';
import { type Api, parseJson, type Query } from './http-api.ts';
import { Exit, exitFailed, type Io, stripControlChars } from './terminal.ts';

export const nodesHidden =
  'Access control hides all nodes: set --token or ROLLCALL_HTTP_TOKEN to a token with node:read.';

export type CheckNames = Pick<ApiCheck, 'Node' | 'CheckID'> & Partial<ApiCheck>;
export type NameField = NameQuery['fields'][number];

/** The fields of `namesOf`. */
export const checkNameFields: readonly NameField[] = ['CheckID', 'ServiceID', 'ServiceName'];

/**
 * Throws `Exit` if there is no such node. Members are used while no server responds. Without any names, every node is accepted, and the result
 * is false.
 */
export async function requireNode(api: Api, name: string): Promise<boolean> {
  if ((await findMember(api, name)) !== undefined) return true;
  const nodes = await list<ApiNode>(api, '/v1/catalog/nodes', {
    stale: '',
    filter: anyEquals(['Node'], name),
  });
  if (nodes?.some(({ Node }) => Node === name)) return true;
  const similar = nodes && (await similarNames(api, ['Node'], name));
  const known = similar ?? (await memberNames(api)) ?? [];
  if (similar === undefined && known.length === 0) return false;
  throw unknownName('node', name, known);
}

/** Call it for an empty result, which must not look like a healthy cluster. An agent always knows itself as a member. */
export async function warnIfHidden(api: Api, io: Io): Promise<void> {
  const gossip = await unlessFailed(api.json('/v1/status/gossip'));
  if (gossip?.Members.length === 0) await io.printError(`rollcall: ${nodesHidden}\n`);
}

/** Undefined also if the agent cannot answer. */
async function findMember(api: Api, name: string): Promise<ApiMember | undefined> {
  const members = await list<ApiMember>(api, '/v1/agent/members', { filter: anyEquals(['Name'], name) });
  return members?.find(({ Name }) => Name === name);
}

export async function memberNames(api: Api): Promise<string[] | undefined> {
  return (await list<ApiMember>(api, '/v1/agent/members'))?.map(({ Name }) => Name);
}

/** A filter for rows that have the value in one of these fields. */
export function anyEquals(fields: readonly string[], value: string): string {
  return fields.map((field) => `${field} == ${JSON.stringify(value)}`).join(' or ');
}

/** The name if the catalog has it, or else the most similar one, or none. Undefined if no names can be read. */
export async function similarNames(
  api: Api,
  field: readonly NameField[],
  near: string,
): Promise<readonly string[] | undefined> {
  const found = await unlessFailed(api.json('/v1/lists/names', { field, near }));
  return found?.Total ? found.Names : undefined;
}

export async function isKnownName(api: Api, fields: readonly NameField[], name: string): Promise<boolean> {
  return (await similarNames(api, fields, name))?.includes(name) === true;
}

export function namesOf({ CheckID, ServiceID = '', ServiceName = '' }: CheckNames): string[] {
  return [CheckID, ServiceID, ServiceName].filter((name) => name !== '');
}

/** The checks with this id; without any, those of the service with this id or name. */
export function checksNamed<Check extends CheckNames>(checks: readonly Check[], name: string): Check[] {
  const exact = checks.filter(({ CheckID }) => CheckID === name);
  return exact.length > 0 ? exact : checks.filter((check) => namesOf(check).includes(name));
}

/** Empty if the catalog cannot be read. */
export async function checksOfNode(api: Api, node: string): Promise<CheckNames[]> {
  const checks = await list<CheckNames>(api, `/v1/health/node/${encodeURIComponent(node)}`, { stale: '' });
  // The API also takes an id, and ignores case.
  return checks?.filter(({ Node }) => Node === node) ?? [];
}

/**
 * What `NODE`, `NODE/CHECK` or `NODE/SERVICE` names; `CheckID` is '' for the node itself. Check ids may contain slashes, names of nodes do not.
 * Throws `Exit` for an unknown name.
 */
export async function findTargets(api: Api, text: string): Promise<CheckNames[]> {
  const [, Node = '', name] = /^([^/]*)(?:\/(.*))?$/s.exec(text)!;
  await requireNode(api, Node);
  if (name === undefined || name === serfHealth) return [{ Node, CheckID: '' }];
  const checks = await checksOfNode(api, Node);
  if (checks.length === 0) return [{ Node, CheckID: name }];
  const named = checksNamed(checks, name);
  if (named.length === 0) throw unknownName('check or service', name, checks.flatMap(namesOf));
  return named;
}

/** Undefined if the agent cannot answer, or may not. */
export async function list<Item>(
  api: Api,
  path: string,
  query: Query = {},
): Promise<readonly Item[] | undefined> {
  // Consul's API has lists, maps by id, and null for an empty list.
  const parse = (body: string) => Object.values(parseJson<Record<string, Item> | null>(body, api.base) ?? {});
  return unlessFailed(api.get(path, query).then(parse));
}

/** A suggestion is not worth another error. */
export async function unlessFailed<Value>(request: Promise<Value>): Promise<Value | undefined> {
  try {
    return await request;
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
