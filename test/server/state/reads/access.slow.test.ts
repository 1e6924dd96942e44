/** What a host gets that calls the RPC port itself, without an agent that could filter. */
import { expect, test } from 'vitest';
import { aliasChecksFromCatalog } from '../../../../agent/local/alias-checks.ts';
import type { ExpectedError } from '../../../../proto/errors.ts';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import type { CatalogQuery, ReadMode, Rpc } from '../../../../proto/rpc/rpc.ts';
import { serviceOf } from '../../fsm-harness.ts';
import { allButPayroll, readAll, readNodes, readServices, startAclCluster } from './acl-cluster.ts';

const queries: readonly CatalogQuery[] = [
  ...(['all', 'nodes', 'services', 'checks'] as const).map((of) => ({ of })),
  ...(['node', 'nodeChecks'] as const).map((of) => ({ of, node: 'db-1' })),
  ...(['service', 'instances', 'serviceChecks'] as const).map((of) => ({ of, name: 'payroll' })),
  { of: 'address', address: '192.0.2.2' },
  { of: 'checksInState', states: ['critical'], select: { nodeMeta: [], pending: 'critical' } },
];
const fromStart = { after: 0, logId: '', filter: everyEvent };

async function textOf(rpc: Rpc, query: CatalogQuery, mode: ReadMode = 'stale'): Promise<string> {
  return JSON.stringify((await rpc.call('catalog.query', { query, mode, maxStaleMs: null })).rows);
}

/** Gets the items of a stream as JSON, and then the code of its error. */
function collect(stream: AsyncIterable<unknown>): string[] {
  const items: string[] = [];
  (async () => {
    for await (const item of stream) items.push(JSON.stringify(item));
  })().catch((error: ExpectedError) => items.push(error.code));
  return items;
}

test('every catalog query is filtered by the token of the call, also when it is forwarded', async () => {
  const { rpc, wait, createToken } = await startAclCluster();
  const limited = await createToken('limited', allButPayroll);
  const full = await createToken('full', readAll);
  for (const mode of ['stale', 'default', 'consistent'] as const) {
    const read = (as: Rpc) => wait(Promise.all(queries.map((query) => textOf(as, query, mode))));
    expect(new Set(await read(rpc))).toEqual(new Set(['{"nodes":[],"services":[],"checks":[]}']));
    expect(String(await read(limited))).toContain('output of shop');
    expect(String(await read(limited))).not.toContain('payroll');
    expect(String(await read(full))).toContain('output of payroll');
  }
});

test('the rights to only nodes or only services do not show where a service runs', async () => {
  const { wait, createToken } = await startAclCluster();
  const nodes = await createToken('nodes', readNodes);
  expect(await wait(textOf(nodes, { of: 'service', name: 'payroll' }))).not.toContain('db-1');
  const list = await wait(textOf(await createToken('services', readServices), { of: 'services' }));
  expect(list).toContain('payroll');
  expect(list).not.toMatch(/db-1|192\.0\.2|instance/);
});

test('an index stream follows the rights of its token, and ends when the token is deleted', async () => {
  const { settle, createToken, setRules, deleteToken, register } = await startAclCluster();
  const rpc = await createToken('a', readAll);
  const items = collect(rpc.stream('catalog.indexes', { query: { of: 'checks' }, after: 0 }));
  await settle();
  await setRules('a', allButPayroll);
  await register('shop', 'warning');
  await deleteToken('a');
  await register('shop', 'critical');
  expect(items).toEqual([
    expect.stringContaining('payroll'),
    expect.not.stringContaining('payroll'),
    'TOKEN_UNKNOWN',
  ]);
});

test('the events of a denied service stay hidden after its deregistration', async () => {
  const { settle, createToken, deregister } = await startAclCluster();
  const { offset } = await deregister('instance-7');
  const rpc = await createToken('limited', allButPayroll);
  const items = collect(rpc.stream('events.read', { ...fromStart, positions: true }));
  await settle();
  expect(String(items)).toContain('"Service":"instance-4","ServiceName":"shop"');
  expect(String(items)).not.toMatch(/payroll|instance-7/);
  expect(items.at(-1)).toBe(`{"Position":${offset}}`);
});

test('a token that may read no events gets an error and no position, also if it loses its rights later', async () => {
  const { rpc, createToken, setRules, register } = await startAclCluster();
  const anonymous = collect(rpc.stream('events.read', fromStart));
  const later = collect((await createToken('a', readAll)).stream('events.read', fromStart));
  await setRules('a', readServices);
  later.length = 0;
  await register('shop', 'critical');
  expect([anonymous, later]).toEqual([['PERMISSION_DENIED'], ['PERMISSION_DENIED']]);
});

test('a cursor is created and listed only with the right to its name', async () => {
  const { rpc, leader, wait, settle, createToken } = await startAclCluster();
  const pager = await createToken('pager', `${readAll}cursor "pager" { policy = "write" }`);
  const read = (as: Rpc, cursor: string) => collect(as.stream('events.read', { ...fromStart, cursor }));
  const refused = [read(rpc, 'anonymous'), read(pager, 'other')];
  read(pager, 'pager');
  await settle();
  expect(refused).toEqual([['PERMISSION_DENIED'], ['PERMISSION_DENIED']]);
  const names = async (as: Rpc) => (await wait(as.call('cursor.list', {}))).cursors.map(({ name }) => name);
  expect([await names(leader.rpc), await names(pager), await names(rpc)]).toEqual([['pager'], ['pager'], []]);
});

test('histories, newest outputs and measured values need the right to the service', async () => {
  const { rpc, wait, createToken } = await startAclCluster();
  const limited = await createToken('limited', allButPayroll);
  const codes = (as: Rpc, name: string) => {
    const target = { node: 'db-1', check: `check-${name}` };
    const calls = [
      as.call('events.history', { ...target, sinceWallMs: 0 }),
      as.call('availability.read', { kind: 'service', name, sinceWallMs: 0, dayStartsWallMs: [] }),
      as.call('agent.output', { node: 'db-1', checks: ['check-shop', target.check] }),
      as.call('agent.values', target),
    ];
    return wait(
      Promise.all(
        calls.map((call) =>
          call.then(
            () => 'ok',
            ({ code }: ExpectedError) => code,
          ),
        ),
      ),
    );
  };
  expect(await codes(rpc, 'shop')).toEqual(Array(4).fill('PERMISSION_DENIED'));
  expect(await codes(limited, 'payroll')).toEqual(Array(4).fill('PERMISSION_DENIED'));
  // The node has no agent.
  expect(await codes(limited, 'shop')).toEqual(['ok', 'ok', 'NOT_FOUND', 'NOT_FOUND']);
});

test('a check that takes the id of a removed check does not get its outputs from the history', async () => {
  const { wait, createToken, register, deregister } = await startAclCluster();
  await deregister('instance-7');
  await register('shop', 'warning', 'check-payroll');
  const rpc = await createToken('limited', allButPayroll);
  const { spans } = await wait(
    rpc.call('events.history', { node: 'db-1', check: 'check-payroll', sinceWallMs: 0 }),
  );
  expect(spans.filter(({ status }) => status !== '')).toMatchObject([
    { status: 'critical', output: '' },
    { status: 'warning', output: 'output of shop' },
  ]);
});

test('an alias of another node does not take checks that are hidden from it for no checks', async () => {
  const { rpc, wait, createToken } = await startAclCluster();
  const limited = await createToken('limited', allButPayroll);
  const follow = (as: Rpc, service: string) => wait(aliasChecksFromCatalog(as, 'db-1', service));
  await expect(follow(rpc, '')).rejects.toThrow("'node:read'");
  await expect(follow(limited, 'instance-7')).rejects.toThrow("'service:read'");
  expect(await follow(limited, 'instance-4')).toMatchObject([{ id: 'check-shop' }]);
  expect(await follow(limited, '')).toEqual([]);
});

test('a forwarded query is selected after access control, and an invalid filter is rejected with its reason', async () => {
  const { wait, createToken } = await startAclCluster();
  const read = (as: Rpc, filter: string) =>
    wait(textOf(as, { of: 'checks', select: { filter, pending: 'critical' } }, 'default'));
  const full = await createToken('full', readAll);
  expect((await read(full, 'payroll in Output')).match(/output of \w+/g)).toEqual(['output of payroll']);
  expect(await read(await createToken('limited', allButPayroll), 'payroll in Output')).not.toContain('db-1');
  await expect(read(full, 'Nme == x')).rejects.toThrow('Selector "Nme" is not valid');
});

test('changes name no hidden node, and no node of a hidden service', async () => {
  const { leader, wait, createToken, register } = await startAclCluster();
  const service = { name: 'payroll', id: 'second' };
  const node = {
    name: 'db-2',
    id: '',
    address: '192.0.2.3',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    skipUpdate: false,
  };
  await wait(
    leader.consensus.raftNode.propose({
      kind: 'catalog.register',
      node,
      service: serviceOf(service.id, service),
      checks: [],
    }),
  );
  const params = { query: { of: 'service', name: 'payroll' }, mode: 'default', maxStaleMs: null } as const;
  const named: boolean[] = [];
  for (const [token, rules] of Object.entries({ readAll, readServices, allButPayroll })) {
    const rpc = await createToken(token, rules);
    const have = await wait(rpc.call('catalog.query', params));
    await register('payroll', token);
    named.push(JSON.stringify(await wait(rpc.call('catalog.query', { ...params, have }))).includes('db-1'));
  }
  expect(named).toEqual([true, false, false]);
});

test('tokens with different policies may share the result of a service, unless its name differs in case', async () => {
  const { wait, createToken } = await startAclCluster();
  const tokens = [
    await createToken('a', allButPayroll),
    await createToken('b', `${readAll}service "other" { policy = "deny" }`),
  ];
  const groups = async (name: string) => {
    const params = { query: { of: 'service', name }, mode: 'stale', maxStaleMs: null } as const;
    const answers = await wait(Promise.all(tokens.map((rpc) => rpc.call('catalog.query', params))));
    return new Set(answers.map(({ rights }) => rights)).size;
  };
  expect([await groups('shop'), await groups('payroll'), await groups('Payroll')]).toEqual([1, 2, 2]);
});
