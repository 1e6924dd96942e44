import { text } from 'node:stream/consumers';
import {
  isMaintenanceId,
  isReservedCheckId,
  isReservedServiceId,
} from '../../../proto/schema/built-in-checks.ts';
import { isDefaultCheckId } from '../../../proto/schema/default-checks.ts';
import { type Api, HttpError, pathSegment } from '../http-api.ts';
import { Exit, exitFailed, type Io } from '../terminal.ts';
import type { Clusters } from './clusters.ts';
import { readBoth } from './keys.ts';

/** What a cluster says about each thing, by names such as `instance web on web-1`. */
type Facts = Map<string, Readonly<Record<string, string | number>>>;

const onlyInConsul = {
  'prepared query': '/v1/query',
  peer: '/v1/peerings',
  namespace: '/v1/namespaces',
  partition: '/v1/partitions',
};

/** Prints a line for each difference between the clusters, and then rejects with `Exit` if there is one. */
export async function compare({ consul, rollcall }: Clusters, io: Io): Promise<void> {
  const [ofConsul, ofRollcall] = await Promise.all([readCatalog(consul), readCatalog(rollcall)]);
  // Lookups of these names would fail after the switch.
  for (const [kind, path] of Object.entries(onlyInConsul)) {
    // The free edition and older versions lack some of these routes.
    const list = await consul
      .get(path)
      .catch((error) =>
        error instanceof HttpError && (error.status === 404 || /peering must be enabled/.test(error.message))
          ? '[]'
          : Promise.reject(error),
      );
    for (const { ID, Name } of JSON.parse(list) ?? [])
      if (kind === 'prepared query' || Name !== 'default') ofConsul.set(`${kind} ${Name || ID}`, {});
  }
  const { first, second, note, lockedTwice } = await readBoth([consul, rollcall], '');
  for (const [facts, pairs] of [
    [ofConsul, first],
    [ofRollcall, second],
  ] as const)
    for (const { Key, Value, Flags } of pairs.values())
      facts.set(`key ${Key}`, { value: Value ?? '', flags: Flags });
  const names = [...new Set([...ofConsul.keys(), ...ofRollcall.keys()])].sort();
  const lines = names.flatMap((name) => {
    const [a, b] = [ofConsul.get(name), ofRollcall.get(name)];
    if (!a || !b) return `${name}: only in ${a ? 'Consul' : 'rollcall'}\n`;
    // A value may be a secret.
    const difference = (field: string) =>
      field === 'value' ? 'the values differ' : `${field} ${a[field]} in Consul, but ${b[field]} in rollcall`;
    return Object.keys(a).flatMap((field) =>
      a[field] === b[field] ? [] : `${name}: ${difference(field)}\n`,
    );
  });
  lines.push(...lockedTwice.map((key) => `key ${key}: locked in both clusters, so it has two holders\n`));
  const count = (kind: string) => `${kind}s: ${names.filter((name) => name.startsWith(kind)).length}`;
  const compared = ['instance', 'check', 'key'].map(count).join(', ');
  await io.print(`${lines.join('')}${note}Differences: ${lines.length || 'none'} (${compared})\n`);
  if (lines.length > 0) throw new Exit(exitFailed);
}

async function readCatalog(api: Api): Promise<Facts> {
  // Readers without a token depend on the anonymous token and on the agent's default token.
  const request = {
    method: 'GET',
    headers: {},
    signal: undefined,
    headersTimeoutMs: 30_000,
    bodyTimeoutMs: 30_000,
  };
  const shown = await text((await api.send(`${api.base}/v1/catalog/services`, request)).body);
  const facts: Facts = new Map([
    ['requests without a token', { see: /^\{\s*"/.test(shown) ? 'services' : 'nothing' }],
  ]);
  for (const name of Object.keys(await api.json('/v1/catalog/services'))) {
    if (isReservedServiceId(name)) continue;
    for (const { Node, Service, Checks } of await api.json(`/v1/health/service/${pathSegment(name)}`)) {
      const { Ports } = Service as { Ports?: Array<{ Name: string; Port: number; Default: boolean }> | null };
      for (const { Name } of Ports ?? [])
        facts.set(`named port ${Name} of ${Service.ID} on ${Node.Node}`, {});
      facts.set(`instance ${Service.ID} on ${Node.Node}`, {
        service: Service.Service,
        address: Service.Address || Node.Address,
        port: Ports?.find(({ Default }) => Default)?.Port ?? Service.Port,
        tags: JSON.stringify((Service.Tags ?? []).toSorted()),
        meta: JSON.stringify(Object.fromEntries(Object.entries(Service.Meta ?? {}).sort())),
        weights: `${Service.Weights.Passing}/${Service.Weights.Warning}`,
        // Each program's own checks count here, because they too decide whether a lookup returns the instance.
        health:
          ['critical', 'warning'].find((bad) => Checks.some(({ Status }) => Status === bad)) ?? 'passing',
      });
    }
  }
  for (const { Node, CheckID: id, Status } of await api.json('/v1/health/state/any')) {
    const isOwn = isReservedCheckId(id) ? !isMaintenanceId(id) : isDefaultCheckId(id.split(':')[0]);
    if (!isOwn) facts.set(`check ${id} on ${Node}`, { status: Status });
  }
  return facts;
}
