/** The tokens `a` and `b` have equal rights, and the agent still believes that after `a` has changed. */
import { expect, test } from 'vitest';
import { AccessControl } from '../../../../agent/api/acl/access-control.ts';
import { CatalogReader } from '../../../../agent/api/http/consul/blocking-query.ts';
import type { HttpContext } from '../../../../agent/api/http/context.ts';
import type { EncodedJson } from '../../../../agent/api/http/json/json-body.ts';
import { ApiRequest } from '../../../../agent/api/http/request.ts';
import { type Access, fullAccess } from '../../../../proto/acl/access.ts';
import type { ExpectedError } from '../../../../proto/errors.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { allButPayroll, readAll, startAclCluster } from '../../../server/state/reads/acl-cluster.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

async function start() {
  const cluster = await startAclCluster();
  const { clock } = cluster;
  const sent: string[] = [];
  const rpc: Rpc = {
    send: cluster.rpc.send,
    call: (method, params, options) => {
      sent.push(`${method} ${options?.token}`);
      return cluster.rpc.call(method, params, options);
    },
    stream: (method, params, options) => {
      sent.push(`${method} ${options?.token}`);
      return cluster.rpc.stream(method, params, options);
    },
  };
  const acl = new AccessControl({
    clock,
    rpc: cluster.rpc,
    node: 'web-1',
    isServer: false,
    config: { defaultPolicy: 'deny', downPolicy: 'extend-cache', tokenTtlMs: 30_000, keepsTokens: false },
    tokens: () => ({ initialManagement: '', agent: '', default: '', dns: '', agentRecovery: '' }),
  });
  const known: Record<string, Access> = { 'allowed by down_policy': fullAccess };
  for (const [token, rules] of Object.entries({ a: readAll, b: readAll, limited: allButPayroll })) {
    await cluster.createToken(token, rules);
    known[token] = await acl.accessOf(token);
  }
  const context = { rpc, clock, random: new SeededRandom(1), facts: {}, config: () => ({}) };
  const reader = new CatalogReader(context as unknown as HttpContext);
  /** The services in the encoded response of each token, or the code of its error. */
  const read = (tokens: readonly string[], params = '') =>
    Promise.all(
      tokens.map((token) => {
        const makeSignal = () => new AbortController().signal;
        const request = new ApiRequest({
          query: new URLSearchParams(params),
          headers: {},
          makeSignal,
          token,
          access: known[token]!,
        });
        return reader
          .respond(request, { of: 'nodeChecks', node: 'db-1' }, ({ checks }) =>
            checks.map(({ serviceName, status }) => `${serviceName} ${status}`),
          )
          .then(
            (response) =>
              (response.json as EncodedJson).bytes
                .toString()
                .match(/payroll|shop/g)!
                .join(' '),
            ({ code }: ExpectedError) => code,
          );
      }),
    );
  const watch = async (tokens: readonly string[], meanwhile: () => Promise<unknown>) => {
    const { index } = await cluster.register('shop', 'warning');
    const blocked = [];
    // The first token opens the stream.
    for (const token of tokens) {
      blocked.push(read([token], `index=${index}`));
      await cluster.settle();
    }
    await meanwhile();
    await cluster.register('shop', 'critical');
    return (await cluster.wait(Promise.all(blocked))).flat();
  };
  return { ...cluster, sent, watch, read: (tokens: readonly string[]) => cluster.wait(read(tokens)) };
}

test('tokens with equal rights share one call and one stream, other tokens do not', async () => {
  const { watch, read, settle, sent } = await start();
  expect(await read(['a', 'b', 'limited'])).toEqual(['payroll shop', 'payroll shop', 'shop']);
  expect(sent.splice(0)).toEqual(['catalog.query a', 'catalog.query limited']);
  expect(await watch(['a', 'b', 'limited'], settle)).toEqual(['payroll shop', 'payroll shop', 'shop']);
  expect(sent).toEqual([
    'catalog.query a',
    'catalog.indexes a',
    'catalog.query b',
    'catalog.query limited',
    'catalog.indexes limited',
  ]);
});

test('a token that loses a right hides no rows from the tokens that shared its stream, call or response', async () => {
  const { watch, read, setRules } = await start();
  expect(await watch(['a', 'b'], () => setRules('a', allButPayroll))).toEqual(['shop', 'payroll shop']);
  expect(await read(['a', 'b'])).toEqual(['shop', 'payroll shop']);
});

test('a deleted token does not fail the queries that shared its stream or call', async () => {
  const { watch, read, deleteToken } = await start();
  expect(await watch(['a', 'b'], () => deleteToken('a'))).toEqual(['TOKEN_UNKNOWN', 'payroll shop']);
  expect(await read(['a', 'b'])).toEqual(['TOKEN_UNKNOWN', 'payroll shop']);
});

test('a secret that only down_policy allows does not get the answer for another token', async () => {
  const { read } = await start();
  expect(await read(['a', 'allowed by down_policy'])).toEqual(['payroll shop', 'TOKEN_UNKNOWN']);
});
