import { expect, test } from 'vitest';
import { startApi } from '../harness.ts';

test('a pending check is found under the status that clients see', async () => {
  const api = await startApi({ config: { pendingStatus: 'warning' } });
  const check = { ...{ node: 'a', notes: '', output: '', serviceId: '', serviceName: '' }, serviceTags: [] };
  const of = (id: string, status: 'pending' | 'warning' | 'critical') => ({
    ...{ ...check, id, name: id, status, type: 'http', definition: {} },
  });
  api.server.join('a', '10.0.0.1');
  api.server.apply({
    kind: 'catalog.register',
    node: {
      ...{ name: 'a', id: 'id-a', address: '10.0.0.1', datacenter: 'dc1', taggedAddresses: null },
      ...{ meta: null, skipUpdate: true },
    },
    service: null,
    checks: [of('new', 'pending'), of('slow', 'warning'), of('gone', 'critical')],
  });
  const found = async (state: string) =>
    ((await api.request(`/v1/health/state/${state}`)).json() as Array<{ CheckID: string }>)
      .map(({ CheckID }) => CheckID)
      .filter((id) => id !== 'serfHealth')
      .sort();
  expect(await found('warning')).toEqual(['new', 'slow']);
  expect(await found('critical')).toEqual(['gone']);
  expect(await found('pending')).toEqual(['new']);
  expect(await found('any')).toEqual(['gone', 'new', 'slow']);
});

test('a regular expression that would take too long is rejected', async () => {
  const api = await startApi();
  const filter = encodeURIComponent('Output matches "(a?){1000}b"');
  const { status, text } = await api.request(`/v1/health/state/any?filter=${filter}`);
  expect(status).toBe(400);
  expect(text).toContain('the regular expression is too large');
});

test('the checks of the node come before those of the instance', async () => {
  const api = await startApi();
  const Checks = [{ CheckID: 'alive', ServiceID: 'shop' }, { CheckID: 'disk' }];
  await api.request('/v1/catalog/register', {
    json: { Node: 'a', Address: '10.0.0.1', Service: { Service: 'shop' }, Checks },
  });
  expect((await api.request('/v1/health/service/shop')).json()).toMatchObject([
    { Checks: Checks.toReversed() },
  ]);
});
