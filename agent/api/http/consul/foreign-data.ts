/**
 * Refuses requests for the data of another datacenter, peer, partition or namespace. rollcall has none of
 * these, and would otherwise answer with its own data, or overwrite it.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isRecord } from '../../../../proto/encoding/type-guards.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { error500 } from '../consul-errors.ts';

const namespaces = 'Namespaces are a Consul Enterprise feature';
const partitions = 'Partitions are a Consul Enterprise feature';
const peers = 'rollcall has no cluster peering';

const parameterReasons = Object.entries({
  ...{ ns: namespaces, namespace: namespaces, 'authmethod-ns': namespaces },
  ...{ partition: partitions, ap: partitions, peer: peers },
  'sameness-group': 'Sameness groups are a Consul Enterprise feature',
});
const headerReasons = Object.entries({ 'x-consul-namespace': namespaces, 'x-consul-partition': partitions });
const fieldReasons = new Map(
  Object.entries({ namespace: namespaces, partition: partitions, peername: peers }),
);

/** Consul answers these from the agent itself, or for all datacenters. Go clients send `dc` with every request. */
const ignoresDatacenter = /^\/v1\/(agent\/|\w+\/datacenters$|operator\/keyring$)/;

export function refuseForeignRequest(
  path: string,
  query: URLSearchParams,
  headers: IncomingHttpHeaders,
  datacenter: string,
): void {
  for (const [name, reason] of parameterReasons)
    refuseUnlessOwn('query parameter', name, query.get(name), reason);
  for (const [name, reason] of headerReasons) refuseUnlessOwn('header', name, headers[name], reason);
  const asked = query.get('dc') || query.get('datacenter');
  if (asked && !ignoresDatacenter.test(path)) checkDatacenter(asked, datacenter);
}

/** Clients send back what they have read, so a body may name the namespace `default`. */
export function refuseForeignBody(body: unknown, isInner = false): void {
  for (const [key, value] of isRecord(body) ? Object.entries(body) : []) {
    const name = key.toLowerCase().replace('_', '');
    const reason = fieldReasons.get(name);
    if (reason !== undefined && (reason === peers || value !== 'default'))
      refuseUnlessOwn('field', key, value, reason);
    if (isInner || !/^(service|checks?)$/.test(name)) continue;
    for (const inner of [value].flat()) refuseForeignBody(inner, true);
  }
}

function refuseUnlessOwn(kind: string, name: string, value: unknown, reason: string): void {
  if (!value || (reason === partitions && value === 'default')) return;
  throw new ExpectedError('BAD_REQUEST', `Bad request: Invalid ${kind}: "${name}" - ${reason}`);
}

/** Throws if `asked` is neither empty nor the agent's own datacenter. */
export function checkDatacenter(asked: string, own: string): void {
  if (asked !== '' && asked !== own) throw error500('No path to datacenter', 'NOT_FOUND');
}
