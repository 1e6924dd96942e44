/** Requests without a token: valid ones, and ones just below and above the limits. */
import { Resolver } from 'node:dns/promises';
import { readdirSync } from 'node:fs';
import { publicValuesMax } from '../../../agent/api/http/request-handler.ts';
import { withServer } from '../../../agent/link/enrollment/connect.ts';
import { readMessage, sendMessage } from '../../../proto/enrollment/exchange.ts';
import { inputLimits } from '../../../proto/rpc/input-limits.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import { methods } from '../../../server/api/rpc/methods/index.ts';
import { tokenlessRoutes } from '../../agent/api/http/tokenless-routes.ts';
import { tokenOf } from '../../server/api/rpc/tokens.ts';
import { cronReport } from '../../server/leader/applied/cron-report.ts';
import { hosts } from '../floods/cluster.ts';
import { ports } from '../floods/flood.ts';
import { http, listOf, mapOf, printCpu } from './meter.ts';

const filter = 'Node matches "[a-z]{400}"';
/** Regular expressions that are just within the limit for their size. */
const patterns = {
  'Unicode classes': '\\pL\\pN'.repeat(80),
  'wide ranges that ignore case': `(?i)${'[\\x{100}-\\x{1e900}]'.repeat(3)}`,
};
const queries: Readonly<Record<string, object>> = {
  catalog: { of: 'checks', select: { filter, pending: 'critical' } },
  kv: { of: 'tree', key: '', separator: '' },
  session: { of: 'all', name: '' },
};

/** Returns parameters that are valid for most methods, because a method ignores the keys of the others. */
function paramsFor(method: string): object {
  const query = queries[method.split('.')[0]!] ?? '';
  return {
    ...cronReport('x'),
    ...{ query, queries: listOf(50, () => query), mode: 'default', maxStaleMs: null, after: 0, param: 'x' },
    ...{ token: tokenOf('x'), authMethod: 'x', jwt: 'x'.repeat(16_000), description: '', operations: [] },
    ...{ incident: 'x', node: '', check: '', by: 'x', signature: 'x', id: 'x', isVerified: false },
    claim: { nodeId: 'x', node: 'x', address: '', instance: '', runningMs: 0, atWallMs: 0 },
  };
}

export async function measureStrangers(rpc: Rpc): Promise<void> {
  console.log(
    'Without a token: CPU time of the main thread in ms (target 10; for the first request 100)\n   usual   first',
  );
  await measureMethods(rpc);
  const bodies = [publicValuesMax / 2 - 1, publicValuesMax].map((size) => JSON.stringify(mapOf(size, 1)));
  for (const { key, method, path, body } of tokenlessRoutes) {
    const others =
      body === null
        ? [http(method, `${path}&filter=${encodeURIComponent(filter)}`)]
        : bodies.map((other) => http(method, path, other));
    await printCpu(key, [http(method, path, body), ...others]);
  }
  for (const file of readdirSync(new URL('../../../dist/agent/ui/assets', import.meta.url)))
    await printCpu(`GET /ui/assets/${file}`, [http('GET', `/ui/assets/${file}`)]);
  for (const [name, pattern] of Object.entries(patterns)) {
    const path = `/v1/health/state/any?filter=${encodeURIComponent(`Node matches \`${pattern}\``)}`;
    await printCpu(`a filter with ${name}`, [http('GET', path)]);
  }
  await printCpu('a long path', [http('GET', '/x'.repeat(7_500))]);
  await printCpu('a long query', [http('GET', `/v1/health/service/x?${'tag=x&'.repeat(2_500)}`)]);
  await printCpu('a cron report of 100 KB', [http('POST', '/v1/ping/unknown', 'a log line\n'.repeat(9_000))]);
  await printCpu('enrollment, with the TLS handshake', [enroll]);
  const resolver = new Resolver();
  resolver.setServers([`${hosts.server.address}:${ports.dns}`]);
  await printCpu('a DNS query', [() => resolver.resolveSrv('consul.service.consul')]);
}

/**
 * Leaves out only the methods that always need a right. A method with a function as its rule may need none.
 */
async function measureMethods(rpc: Rpc): Promise<void> {
  const options = { token: '' };
  const { valuesMax } = inputLimits.small;
  for (const [name, { access, kind }] of Object.entries(methods)) {
    if (typeof access === 'string' && access !== 'anyone' && access !== 'filtered') continue;
    const send = (params: object) => async () => {
      if (kind === 'calls') await rpc.call(name as 'status', params as never, options);
      else for await (const _ of rpc.stream(name as 'kv.indexes', params as never, options)) break;
    };
    await printCpu(
      `RPC ${name}`,
      [paramsFor(name), mapOf(valuesMax / 2 - 4, {}), mapOf(valuesMax, {})].map(send),
    );
  }
}

function enroll(): Promise<unknown> {
  return withServer(hosts.server.address, { rejectUnauthorized: false }, (stream) => {
    sendMessage(stream, mapOf(1_000, {}));
    return readMessage(stream);
  });
}
