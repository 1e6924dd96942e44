import { expect, test } from 'vitest';
import { allRoutes } from '../../../../../agent/api/http/routes.ts';
import { startApi } from '../harness.ts';

const readOnly = () => startApi({}, undefined, { readOnly: true });

test('the read-only listener refuses every change', async () => {
  const api = await readOnly();
  const writes = Object.keys(allRoutes).filter((route) => !/^(GET|HEAD) /.test(route));
  expect(writes.length).toBeGreaterThan(20);
  for (const route of [...writes, 'GET /v1/ping/{secret}']) {
    const [method, path] = route.split(' ') as [string, string];
    const answer = await api.request(path.replace(/\{.*/, 'web'), { method });
    expect([route, answer.status, answer.text]).toEqual([
      route,
      403,
      'this address is read-only: send changes to the HTTP API of an agent (ports.http or ports.https)',
    ]);
  }
  expect(api.logged).toEqual([]);
});

test('the read-only listener shows the page and the catalog, but no configuration, logs, keys or snapshots', async () => {
  const api = await readOnly();
  const statuses = async (paths: readonly string[]) =>
    new Set(await Promise.all(paths.map(async (path) => (await api.request(path)).status)));
  expect(await statuses(['/', '/v1/catalog/nodes', '/v1/events', '/v1/health/state/any'])).toEqual(
    new Set([200]),
  );
  const hidden = ['/v1/agent/self', '/v1/agent/host', '/v1/agent/monitor', '/v1/agent/metrics'];
  expect(
    await statuses([...hidden, '/v1/operator/keyring', '/v1/snapshot', '/v1/kv/secret', '/v1/lists/locks']),
  ).toEqual(new Set([403]));
  expect((await api.request('/v1/catalog/nodes')).header('x-rollcall-read-only')).toBe('true');
});
