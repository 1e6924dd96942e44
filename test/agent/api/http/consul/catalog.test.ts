import { expect, test } from 'vitest';
import { recordedExchanges, startApi } from '../harness.ts';

test('the list of services has only those that match the filter', async () => {
  const api = await startApi();
  const register = (Node: string, Service: string, Tags: string[], rack: string) =>
    api.request('/v1/catalog/register', {
      json: { Node, Address: '10.0.0.1', NodeMeta: { rack }, Service: { Service, Tags } },
    });
  await register('a', 'web', ['prod', 'v1'], 'r1');
  await register('b', 'web', ['test'], 'r7');
  await register('b', 'db', ['test'], 'r7');
  const services = (filter: string) =>
    api.request(`/v1/catalog/services?filter=${encodeURIComponent(filter)}`);
  expect((await services('"prod" in ServiceTags')).json()).toEqual({ web: ['prod', 'v1'] });
  expect((await services('NodeMeta.rack == "r7"')).json()).toEqual({ web: ['test'], db: ['test'] });
  expect(await services('==')).toMatchObject({ status: 400 });
});

test("the service consul has the metadata of Consul's servers", async () => {
  const api = await startApi();
  api.server.join('s1', '127.0.0.1');
  const [theirs] = recordedExchanges('catalog').get('consul service')!.response.body as Array<{
    ServiceMeta: object;
  }>;
  const services = (await api.request('/v1/catalog/service/consul')).json();
  expect(services).toMatchObject([{ Node: 's1', ServiceMeta: theirs!.ServiceMeta }]);
  expect((await api.request('/v1/health/service/consul')).json()).toMatchObject([
    { Service: { Meta: theirs!.ServiceMeta } },
  ]);
});
