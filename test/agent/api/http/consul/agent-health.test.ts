import { expect, test } from 'vitest';
import { recordedExchanges, startApi, type TestApi } from '../harness.ts';

async function serviceWith(status: string | null): Promise<TestApi> {
  const api = await startApi();
  await api.request('/v1/agent/service/register', { json: { Name: 'web', Port: 80 } });
  if (status !== null) {
    await api.request('/v1/agent/check/register', {
      json: { Name: 'c', ServiceID: 'web', TTL: '1m', Status: status },
    });
  }
  return api;
}

const id = '/v1/agent/health/service/id/web';

test('the worst check decides the HTTP status', async () => {
  for (const [status, code] of [
    [null, 200],
    ['passing', 200],
    ['warning', 429],
    ['critical', 503],
  ] as const) {
    const api = await serviceWith(status);
    const response = await api.request(id);
    const word = status ?? 'passing';
    expect([response.status, response.header('x-consul-reason')]).toEqual([code, word]);
    expect(response.json()).toMatchObject({ AggregatedStatus: word, Service: { ID: 'web' } });
    const text = await api.request(`${id}?format=text`);
    expect([text.status, text.text]).toEqual([code, word]);
    expect((await api.request('/v1/agent/health/service/name/web')).status).toBe(code);
  }
});

test('maintenance of the service or its node wins over all checks', async () => {
  const api = await serviceWith('critical');
  await api.request('/v1/agent/maintenance?enable=true', { method: 'PUT' });
  const response = await api.request(id);
  expect([response.status, response.header('x-consul-reason')]).toEqual([503, 'maintenance']);
});

test('a pending check is critical', async () => {
  const api = await serviceWith(null);
  await api.request('/v1/agent/check/register', { json: { Name: 'c', ServiceID: 'web', TTL: '1m' } });
  expect((await api.request(id)).status).toBe(503);
});

test("unknown services get Consul's responses", async () => {
  const api = await startApi();
  const recorded = [...recordedExchanges('agent-service-health').values()].filter(
    (entry) => entry.response?.status === 404 && /nope/.test(entry.request.path),
  );
  expect(recorded.length).toBeGreaterThan(1);
  for (const { request, response: expected } of recorded) {
    const { path, query, headers } = request;
    const response = await api.request(`${path}${query ? `?${query}` : ''}`, { headers: { ...headers } });
    expect(response.status).toBe(404);
    expect(response.header('x-consul-reason')).toBe(
      expected.headers['X-Consul-Reason'] ?? expected.headers['X-Consul-reason'],
    );
    if (expected.body !== undefined) expect(response.json()).toEqual(expected.body);
  }
  expect((await api.request('/v1/agent/health/service/id/')).text).toBe('Bad request: Missing serviceID');
});

test('an unknown service whose name is not ASCII has status 404', async () => {
  const response = await (await startApi()).request('/v1/agent/health/service/name/%E5%BA%97');
  expect([response.status, response.header('x-consul-reason')]).toEqual([
    404,
    expect.stringContaining('%E5%BA%97'),
  ]);
});
