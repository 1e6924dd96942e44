/**
 * Implements Consul's `/v1/catalog/register`, which registers an external node (one without an agent) with
 * its services and checks. The whole request is validated before anything is written. For a node that has an
 * agent, only services and checks are accepted, and the agent's next anti-entropy run removes any that the
 * agent does not know.
 */

import { agentPrefix, builtInChecks } from '../../../../proto/schema/built-in-checks.ts';
import type { NodeRow } from '../../../../proto/schema/catalog.ts';
import type { WireBody } from '../../../../proto/schema/command.ts';
import type { Change } from '../change.ts';
import type { ApplyResult, CommandError } from '../outcome.ts';
import { reject } from '../outcome.ts';
import { type AllowedServices, mayRegister, refusalText } from './allowed-services.ts';
import type { CheckInput, EventMeta } from './checks.ts';
import { putCheck } from './checks.ts';
import { sameTexts, siteNamed } from './host-fields.ts';
import { appliedNodeError, deleteNode, type RevokedNames } from './nodes.ts';
import { hasService, putService } from './services.ts';
import {
  checkGrowth,
  fits,
  type Growth,
  noSizeLimit,
  type SizeLimit,
  serviceGrowth,
  setWarning,
  sizeWarning,
  statusOnly,
  warnOfSize,
} from './size-limit.ts';

type Register = WireBody<'catalog.register'>;
type ExternalNode = Register['node'] & Pick<NodeRow, 'appliedAs'>;

type RegisterState = Change<AllowedServices & RevokedNames>['state'];

const meta: EventMeta = { Cause: 'operator' };

/**
 * Applies a catalog registration. `limit` is omitted in registrations that the leader makes itself, which
 * have no size limit.
 */
export function applyRegister(
  change: Change<AllowedServices & RevokedNames>,
  body: Register & { readonly limit?: SizeLimit },
): ApplyResult {
  const refusal = registrationError(change.state, body);
  if (refusal !== null) return refusal;
  const { node, limit = noSizeLimit } = body;
  const { newService, checks, growth } = rowsToWrite(change, body, limit);
  if (checks === null) return reject('NODE_FULL', warnOfSize(change, node.name, limit, growth.rows));
  registerNode(change, node);
  if (newService !== null) putService(change, node.name, newService, meta);
  for (const check of checks) putCheck(change, check, meta, 'newest');
  if (growth.rows > 0) endSizeWarning(change, node.name);
  return {};
}

/**
 * Returns why a registration would be rejected, or null. The first registration that does not fit is not
 * refused here, because its command writes the warning that the node is full.
 */
export function registerRefusal(state: RegisterState, body: Register & { readonly limit?: SizeLimit }) {
  const { node, limit = noSizeLimit } = body;
  const refusal = registrationError(state, body);
  if (refusal !== null || state.catalog.check(node.name, builtInChecks.sizeLimit.id) === undefined)
    return refusal;
  const { checks, growth } = rowsToWrite(state, body, limit);
  return checks === null ? reject('NODE_FULL', sizeWarning(state, node.name, limit, growth.rows)) : null;
}

/**
 * Returns what a registration writes within the node's size limit. `checks` is null if the registration does
 * not fit.
 */
function rowsToWrite(change: Pick<Change, 'catalog'>, body: Register, limit: SizeLimit) {
  const { node, service } = body;
  let checks = body.checks.map((check): CheckInput => {
    const owner =
      check.serviceId === service?.id ? service : change.catalog.service(node.name, check.serviceId);
    return { ...check, node: node.name, serviceName: owner?.name ?? '', serviceTags: owner?.tags ?? [] };
  });
  // Most clients send the unchanged service with every result of a check.
  const newService = service === null || hasService(change, node.name, service) ? null : service;
  const growth = growthOf(change, node.name, newService, checks);
  if (!fits(change, node.name, growth, limit)) {
    // Even at the limit, accept new statuses of existing checks, with shortened outputs.
    const withOldResults = checks.map((check) => {
      const { status, output } = change.catalog.check(node.name, check.id) ?? check;
      return { ...check, status, output };
    });
    if (!fits(change, node.name, growthOf(change, node.name, newService, withOldResults), limit))
      return { newService, checks: null, growth };
    checks = checks.map((check) => {
      const { status, output } = statusOnly(change, check) ?? check;
      return { ...check, status, output };
    });
  }
  return { newService, checks, growth };
}

function growthOf(
  change: Pick<Change, 'catalog'>,
  node: string,
  service: Register['service'],
  checks: readonly CheckInput[],
): Growth {
  let {
    rows,
    bytes,
    addsService = false,
  }: Growth = service === null ? { rows: 0, bytes: 0 } : serviceGrowth(change, node, service);
  for (const check of checks) {
    const growth = checkGrowth(change, check);
    rows += growth.rows;
    // Do not count bytes that a shrinking check frees, because a request could list the same check many times
    // to gain room.
    bytes += Math.max(0, growth.bytes);
  }
  return { rows, bytes, addsService };
}

/**
 * Removes the warning check that says that an external node has reached its size limit. Call it after a
 * service or check of the node was added or removed. On other nodes the agent's anti-entropy clears the
 * warning, but an external
 * node has no agent.
 */
export function endSizeWarning(change: Change, node: string): void {
  if (change.catalog.node(node)?.external) setWarning(change, node, builtInChecks.sizeLimit, '');
}

function registrationError(state: RegisterState, body: Register): { error: CommandError } | null {
  const { catalog } = state;
  const { name, id } = body.node;
  const row = catalog.node(name);
  if (row?.appliedAs !== undefined) return appliedNodeError(row);
  const denial = enrolledHostError(state, body, row);
  if (denial !== null) return reject('PERMISSION_DENIED', `Permission denied: ${denial}`);
  if (row !== undefined && id !== '' && row.id !== '' && row.id !== id && row.state === 'alive') {
    return reject(
      'NAME_TAKEN',
      `failed inserting node: Error while renaming Node ID: "${id}": Node name ${name} is reserved by node ${row.id} with name ${name} (${row.address})`,
    );
  }
  const former = id === '' ? undefined : catalog.nodeById(id);
  if (former !== undefined && former.name !== name && !former.external && former.state === 'alive') {
    return reject(
      'NAME_TAKEN',
      `failed inserting node: node id ${id} is used by the running agent ${former.name} (${former.address})`,
    );
  }
  // Refuse a warning about an agent, such as `_agent_reachability`, if the node is not alive. Such a warning
  // only makes sense for a running agent, and the node may have failed, left or been removed since the leader
  // proposed the warning.
  if (row?.state !== 'alive' && body.checks.some((check) => check.id.startsWith(agentPrefix)))
    return reject('BAD_REQUEST', `cannot add a warning about the agent of ${name}, which is not alive`);
  for (const check of body.checks) {
    if (check.serviceId === '' || check.serviceId === body.service?.id) continue;
    if (catalog.service(name, check.serviceId) === undefined) {
      return reject('BAD_REQUEST', `failed inserting check: Missing service registration on node "${name}"`);
    }
  }
  return null;
}

/** Returns why the catalog API may not make this registration for a host that is or was enrolled, or null. */
function enrolledHostError(
  state: AllowedServices & RevokedNames,
  { node: { name, skipUpdate }, service }: Register,
  row: NodeRow | undefined,
): string | null {
  // As an external node, the host would never count as failed, and its revocation would not remove its
  // checks.
  if (row === undefined && state.enrolledNodes.has(name))
    return `${name} is an enrolled host, so only its agent can add it to the catalog`;
  if (row === undefined && siteNamed(state, name) !== undefined) return `${name} is the name of a site`;
  // A write that was authorized just before the revocation can be applied after it. Such a write has
  // `skipUpdate`.
  if (skipUpdate && !row?.external && state.revokedNames.has(name))
    return `${name} was removed from the cluster`;
  return service === null || mayRegister(state, name, service.name)
    ? null
    : refusalText(name, [service.name]);
}

/** Creates or updates the row of an external node. */
export function registerNode(change: Change, node: ExternalNode): void {
  const { catalog } = change;
  const row = catalog.node(node.name);
  const former = node.id === '' ? undefined : catalog.nodeById(node.id);
  if (former !== undefined && former.name !== node.name) deleteNode(change, former, 'operator');
  if (row === undefined) {
    enterNode(change, node);
    return;
  }
  if (!row.external || node.skipUpdate) return;
  const next = {
    id: node.id === '' ? row.id : node.id,
    address: node.address,
    datacenter: node.datacenter,
    taggedAddresses: node.taggedAddresses,
    meta: node.meta,
  };
  const isSame =
    next.id === row.id &&
    next.address === row.address &&
    next.datacenter === row.datacenter &&
    sameTexts(next.taggedAddresses, row.taggedAddresses) &&
    sameTexts(next.meta, row.meta);
  if (!isSame) catalog.putNode({ ...row, ...next, modifyIndex: change.index });
}

function enterNode(change: Change, node: ExternalNode): void {
  const { skipUpdate: _, ...host } = node;
  change.catalog.putNode({
    ...host,
    state: 'alive',
    external: true,
    life: 1,
    incarnation: 0,
    journalId: '',
    revision: 0,
    createIndex: change.index,
    modifyIndex: change.index,
  });
  change.emit({ Kind: 'node.joined', Node: node.name, To: 'alive', Cause: 'operator', Life: 1 });
}
