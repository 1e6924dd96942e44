/**
 * The form of the command `catalog.register` in the Raft log: lists of values without their keys. API clients
 * send this command thousands of times a second, and the keys would be more than half of what each server
 * decodes and stores.
 *
 * `unpackRegister` writes the keys in the order of the command's schema, because `repetitionKey` compares a
 * proposed command with a decoded one byte by byte.
 */
import type { OwnService } from '../../../../proto/schema/catalog.ts';
import type { WireBody } from '../../../../proto/schema/command.ts';
import type { SizeLimit } from './size-limit.ts';

type Register = WireBody<'catalog.register'> & { limit?: SizeLimit };
type Check = Register['checks'][number];

export type PackedRegister = ReturnType<typeof packRegister>;

export function packRegister({ node, service, checks, limit }: Register) {
  return [
    [node.name, node.id, node.address, node.datacenter, node.taggedAddresses, node.meta, node.skipUpdate],
    service && packService(service),
    checks.map(packCheck),
    limit === undefined ? null : ([limit.rowsMax, limit.bytesMax, limit.servicesMax] as const),
  ] as const;
}

export function unpackRegister([node, service, checks, limit]: PackedRegister): Register {
  const [name, id, address, datacenter, taggedAddresses, meta, skipUpdate] = node;
  const body: Register = {
    kind: 'catalog.register',
    node: { name, id, address, datacenter, taggedAddresses, meta, skipUpdate },
    service: service && unpackService(service),
    checks: checks.map(unpackCheck),
  };
  if (limit !== null) body.limit = { rowsMax: limit[0], bytesMax: limit[1], servicesMax: limit[2] };
  return body;
}

function packService(service: OwnService) {
  const { id, name, tags, address, port, meta, taggedAddresses, weights, enableTagOverride, kind } = service;
  const { passing, warning } = weights;
  // A list keeps a missing `minPassing` apart from one that is undefined.
  const minimum = 'minPassing' in service ? [service.minPassing] : [];
  return [
    id,
    name,
    tags,
    address,
    port,
    meta,
    taggedAddresses,
    passing,
    warning,
    enableTagOverride,
    kind,
    minimum,
  ] as const;
}

function unpackService(packed: ReturnType<typeof packService>): OwnService {
  const [
    id,
    name,
    tags,
    address,
    port,
    meta,
    taggedAddresses,
    passing,
    warning,
    enableTagOverride,
    kind,
    minimum,
  ] = packed;
  const weights = { passing, warning };
  const service: OwnService = {
    id,
    name,
    tags,
    address,
    port,
    meta,
    taggedAddresses,
    weights,
    enableTagOverride,
    kind,
  };
  if (minimum.length > 0) service.minPassing = minimum[0];
  return service;
}

function packCheck(check: Check) {
  const { node, id, name, notes, status, output, serviceId, serviceName, serviceTags, type, definition } =
    check;
  return [
    node,
    id,
    name,
    notes,
    status,
    output,
    serviceId,
    serviceName,
    serviceTags,
    type,
    definition,
  ] as const;
}

function unpackCheck(packed: ReturnType<typeof packCheck>): Check {
  const [node, id, name, notes, status, output, serviceId, serviceName, serviceTags, type, definition] =
    packed;
  return { node, id, name, notes, status, output, serviceId, serviceName, serviceTags, type, definition };
}
