/** Rows, counts, choices and searches show nothing of what a token may not read. */
import { expect, test } from 'vitest';
import { everyEvent } from '../../../../proto/filter/event-filter.ts';
import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import { allButPayroll, readAll, readServices, startAclCluster } from '../../state/reads/acl-cluster.ts';
import { forwarded } from '../rpc/forwarded.ts';

const lists = [
  'GET /v1/lists/checks',
  'GET /v1/lists/instances',
  'GET /v1/lists/nodes',
  'GET /v1/lists/services',
] as const;
const queries = ['choices', 'service=payroll', 'q=payroll', 'named=instance-7&recorded', 'group=tag'];
const search = { filter: everyEvent, text: '', after: 0, before: null, limit: 100 };

function readEverything(rpc: Rpc): Promise<unknown[]> {
  return Promise.all([
    ...lists.flatMap((method) => queries.map((query) => rpc.call(method, forwarded(query)))),
    rpc.call('GET /v1/lists/names', forwarded('field=ServiceID&field=ServiceName&field=CheckID')),
    rpc.call('GET /v1/lists/names', forwarded('field=ServiceName&near=payrol')),
    rpc.call('GET /v1/lists/nodes', forwarded('figures')),
    rpc.call('GET /v1/lists/map', forwarded()),
    rpc.call('GET /v1/lists/problems', forwarded('grouped')),
  ]);
}

test('the answers are the same with and without a service that the token may not read', async () => {
  const { wait, createToken, deregister } = await startAclCluster();
  const limited = await createToken('limited', allButPayroll);
  const full = await createToken('full', readAll);
  expect(JSON.stringify(await wait(readEverything(full)))).toContain('output of payroll');
  const before = await wait(readEverything(limited));
  expect(JSON.stringify(before)).toContain('output of shop');
  expect(JSON.stringify(before)).not.toContain('payroll');
  await deregister('instance-7');
  expect(await wait(readEverything(limited))).toEqual(before);
});

test('a token without nodes gets the services, and not where they run', async () => {
  const { wait, createToken } = await startAclCluster();
  const text = JSON.stringify(await wait(readEverything(await createToken('services', readServices))));
  expect(text).toContain('shop');
  expect(text).not.toContain('db-1');
});

test('the services of one node do not include those of other nodes', async () => {
  const { wait, createToken } = await startAclCluster();
  const full = await createToken('full', readAll);
  const servicesOf = async (node: string) =>
    JSON.stringify(await wait(full.call('GET /v1/lists/services', forwarded(`node=${node}`))));
  expect(await servicesOf('db-1')).toContain('shop');
  expect(await servicesOf('unknown')).not.toContain('shop');
});

test('a search of the event log skips hidden events, and refuses a token that may read none', async () => {
  const { rpc, wait, createToken } = await startAclCluster();
  const limited = await createToken('limited', allButPayroll);
  const text = JSON.stringify(await wait(limited.call('events.search', search)));
  expect(text).toContain('output of shop');
  expect(text).not.toContain('payroll');
  const hidden = { ...search, filter: { ...everyEvent, services: ['payroll'] }, limit: 1 };
  expect(await wait(limited.call('events.search', hidden))).toMatchObject({ events: [], before: 0 });
  await expect(wait(rpc.call('events.search', search))).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
});
