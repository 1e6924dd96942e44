/**
 * Resolves the node, service and check names that users type. A misspelled name is an error with a
 * suggestion. A service's name stands for all its checks.
 */
import type { NameQuery } from '../../proto/rpc/rpc.ts';
import { serfHealth } from '../../proto/schema/constants.ts';
import { joinNames } from '../../proto/wording/join-names.ts';
import { shownCheckId, storedCheckId } from '../../proto/wording/plain-words.ts';
import { suggestName } from '../../proto/wording/suggest.ts';
import type { ApiCheck, ApiMember, ApiNode } from '../api/http/consul/row-schemas.ts';
import { remoteViewNote } from '../api/text/problems.ts';
import { type Api, parseJson, type Query } from './http-api.ts';
import { Exit, exitFailed, type Io, stripControlChars } from './terminal.ts';

export const nodesHidden =
  'Access control hides all nodes: on an enrolled host, use sudo. Otherwise set --token or ROLLCALL_HTTP_TOKEN to a token with node:read. On a server, `sudo rollcall acl token create --viewer` creates one.';

export type CheckNames = Pick<ApiCheck, 'Node' | 'CheckID'> & Partial<ApiCheck>;
export type NameField = NameQuery['fields'][number];

/** The fields by which a user can name a check. `namesOf` returns their values. */
export const checkNameFields: readonly NameField[] = ['CheckID', 'ServiceID', 'ServiceName'];

/**
 * Throws `Exit` if there is no node with this name. While no server responds, the gossip members are used
 * instead of the catalog. Returns true if the node exists. Returns false if the name cannot be verified,
 * because no node names can be read at all.
 */
export async function requireNode(api: Api, name: string): Promise<boolean> {
  if ((await findMember(api, name)) !== undefined) return true;
  const nodes = await list<ApiNode>(api, '/v1/catalog/nodes', {
    stale: '',
    filter: anyEquals(['Node'], name),
  });
  if (nodes?.some(({ Node }) => Node === name)) return true;
  const similar = nodes && (await similarNames(api, ['Node'], name));
  // The servers remember a host that was shut down or has failed, even after gossip and `/v1/catalog/nodes`
  // have dropped the host. The name of such a host is found only by the search for similar names.
  if (similar?.includes(name)) return true;
  const known = similar ?? (await memberNames(api)) ?? [];
  if (similar === undefined && known.length === 0) return false;
  const error = unknownName('node', name, known, similar?.[0]);
  const isRemote = (await unlessFailed(api.json('/v1/status/cluster')))?.IsRemote;
  throw isRemote ? new Exit(exitFailed, `${error.message}. ${remoteViewNote}`) : error;
}

/**
 * Warns if ACLs hide all nodes from the token. Call it for an empty result, which could otherwise look like a
 * healthy cluster. An agent always knows itself, so an empty member list means that nodes are hidden.
 */
export async function warnIfHidden(api: Api, io: Io): Promise<void> {
  const gossip = await unlessFailed(api.json('/v1/status/gossip'));
  if (gossip?.Members.length === 0) await io.printError(`rollcall: ${nodesHidden}\n`);
}

/** Returns the gossip member with this name. Returns undefined if there is none, or if the request fails. */
export async function findMember(api: Api, name: string): Promise<ApiMember | undefined> {
  const members = await list<ApiMember>(api, '/v1/agent/members', { filter: anyEquals(['Name'], name) });
  return members?.find(({ Name }) => Name === name);
}

export async function memberNames(api: Api): Promise<string[] | undefined> {
  return (await list<ApiMember>(api, '/v1/agent/members'))?.map(({ Name }) => Name);
}

/** Builds a filter expression that matches rows in which any of `fields` equals `value`. */
export function anyEquals(fields: readonly string[], value: string): string {
  return fields.map((field) => `${field} == ${JSON.stringify(value)}`).join(' or ');
}

/**
 * Looks up `near` among the catalog's names. Returns a list with that name if it exists, otherwise with the
 * name of the node that has this title, or with the most similar name, if any. Returns undefined if no names can be read.
 */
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
  return [shownCheckId(CheckID), ServiceID, ServiceName].filter((name) => name !== '');
}

/**
 * Returns the checks whose id is `name`, which may also be SERVICE/CHECK as `rollcall events` prints it. If
 * there are none, returns the checks of the service with that id or name.
 */
export function checksNamed<Check extends CheckNames>(checks: readonly Check[], name: string): Check[] {
  const exact = checks.filter(
    ({ CheckID, ServiceID }) => name === CheckID || name === `${ServiceID}/${CheckID}`,
  );
  return exact.length > 0 ? exact : checks.filter((check) => namesOf(check).includes(name));
}

/** Returns the checks of a node, or an empty list if the catalog cannot be read. */
export async function checksOfNode(api: Api, node: string): Promise<CheckNames[]> {
  const checks = await list<CheckNames>(api, `/v1/health/node/${encodeURIComponent(node)}`, { stale: '' });
  // Keep only exact matches, because the API also accepts a node id and ignores case.
  return checks?.filter(({ Node }) => Node === node) ?? [];
}

/**
 * Resolves `NODE`, `NODE/CHECK` or `NODE/SERVICE` to a list of checks. For the node itself, `CheckID` is ''.
 * The text is split at its first slash, because only check ids may contain slashes. Without a node, the name
 * of a check, service or workload is enough if it stands for one failing check. Throws `Exit` for other names.
 */
export async function findTargets(api: Api, text: string): Promise<CheckNames[]> {
  const [, Node = '', name] = /^([^/]*)(?:\/(.*))?$/s.exec(text)!;
  try {
    await requireNode(api, Node);
  } catch (error) {
    const found = await findOnAnyNode(api, text);
    if (found !== undefined) return [found];
    throw (name === undefined && (await missingNodeError(api, Node))) || error;
  }
  if (name === undefined || storedCheckId(name) === serfHealth) return [{ Node, CheckID: '' }];
  const checks = await checksOfNode(api, Node);
  if (checks.length === 0) return [{ Node, CheckID: name }];
  const named = checksNamed(checks, name);
  if (named.length === 0) throw unknownName('check or service', name, checks.flatMap(namesOf));
  return named;
}

/** Finds the only failing check with this id, name or service. Throws `Exit` if there are several. */
async function findOnAnyNode(api: Api, name: string): Promise<CheckNames | undefined> {
  const item = await findKubernetesItem(api, name);
  if (item !== undefined) return { Node: item.node, CheckID: item.check };
  const filter = anyEquals([...checkNameFields, 'Name'], name);
  const checks = (await list<CheckNames>(api, '/v1/health/state/any', { stale: '', filter })) ?? [];
  const failing = checks.filter(
    (check) => check.Status !== 'passing' && [...namesOf(check), check.Name].includes(name),
  );
  return onlyOne(name, failing);
}

function onlyOne(name: string, checks: readonly CheckNames[]): CheckNames | undefined {
  if (checks.length <= 1) return checks[0];
  const paths = joinNames(checks.map(({ Node, CheckID }) => `${Node}/${CheckID}`));
  throw new Exit(exitFailed, stripControlChars(`"${name}" matches several checks: choose one of ${paths}`));
}

/** Returns an error with a suggestion if `name` resembles a check or service, and no node. */
async function missingNodeError(api: Api, name: string): Promise<Exit | undefined> {
  const [near] = (await similarNames(api, ['Node', ...checkNameFields], name)) ?? [];
  if (near === undefined || (await isKnownName(api, ['Node'], near))) return undefined;
  const filter = anyEquals(checkNameFields, near);
  const [check] = (await list<CheckNames>(api, '/v1/health/state/any', { stale: '', filter })) ?? [];
  if (check === undefined) return undefined;
  return new Exit(
    exitFailed,
    stripControlChars(`unknown node "${name}": did you mean "${check.Node}/${near}"?`),
  );
}

/**
 * Finds the check of a Kubernetes object by the end of its id: `shop/web` finds
 * `kubernetes:deployment/shop/web`. Throws `Exit` if several checks match.
 */
export async function findKubernetesItem(
  api: Api,
  name: string,
): Promise<{ node: string; check: string } | undefined> {
  if (!/^[^/]+\/./.test(name)) return undefined;
  const filter = `CheckID contains ${JSON.stringify(name)}`;
  const checks = (await list<CheckNames>(api, '/v1/health/state/any', { stale: '', filter })) ?? [];
  const found = onlyOne(
    name,
    checks.filter(({ CheckID }) => /:([a-z\d]+\/(.+))$/.exec(CheckID)?.includes(name)),
  );
  return found && { node: found.Node, check: found.CheckID };
}

/** Splits NODE/CHECK at the first slash. Check ids may contain slashes, but node names cannot. */
export function splitPath(name: string): [node: string, check: string] {
  const [node = '', ...check] = name.split('/');
  return [node, check.join('/')];
}

/** Throws `Exit` with a suggestion if the catalog can be read and has this name in none of the fields. */
export async function requireName(
  api: Api,
  what: string,
  fields: readonly NameField[],
  name: string,
): Promise<void> {
  // The second request tells a cluster without services from a catalog that cannot be read.
  const known = (await similarNames(api, fields, name)) ?? ((await similarNames(api, ['Node'], name)) && []);
  if (known?.includes(name) === false) throw unknownName(what, name, known, known[0]);
}

/** Fetches the items at an API path. Returns undefined if the request fails or is denied. */
export async function list<Item>(
  api: Api,
  path: string,
  query: Query = {},
): Promise<readonly Item[] | undefined> {
  // Consul's API returns some lists as arrays, some as maps by id, and some empty lists as null.
  const parse = (body: string) => Object.values(parseJson<Record<string, Item> | null>(body, api.base) ?? {});
  return unlessFailed(api.get(path, query).then(parse));
}

/**
 * Returns the result of a request, or undefined if it fails. It is for optional lookups, such as suggestions,
 * that should not fail the command.
 */
export async function unlessFailed<Value>(request: Promise<Value>): Promise<Value | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof Exit) return undefined;
    throw error;
  }
}

/** Builds an error such as `unknown node "wbe-1": did you mean "web-1"?`. Pass `near` if the servers have chosen it. */
export function unknownName(
  what: string,
  name: string,
  known: Iterable<string>,
  near = suggestName(name, [...known]),
): Exit {
  const hint = near === undefined ? '' : `: did you mean "${near}"?`;
  return new Exit(exitFailed, stripControlChars(`unknown ${what} "${name}"${hint}`));
}
