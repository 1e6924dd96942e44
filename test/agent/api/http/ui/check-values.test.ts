import { expect, test } from 'vitest';
import { startApi } from '../harness.ts';

test('the values of a check of another node come from its agent', async () => {
  const api = await startApi();
  const call = api.server.call.bind(api.server);
  const value = { name: 'used', unit: '%', warning: '80', critical: '', last: 3 };
  const periods = [{ stepMs: 60_000, points: [[120_000, 1, 2, 3]] }];
  api.server.call = (async (method: string, params: never) =>
    method === 'agent.values'
      ? { values: [{ ...value, periods }] }
      : call(method as never, params)) as typeof call;
  expect((await api.request('/v1/health/values/web-2?check=disk')).json()).toEqual({
    Node: 'web-2',
    Check: 'disk',
    Values: [
      {
        ...{ Name: 'used', Unit: '%', Warning: '80', Critical: '', Last: 3 },
        Periods: [{ StepSeconds: 60, Points: [[120, 1, 2, 3]] }],
      },
    ],
  });
});

test('the values of an own check, and a request without a check', async () => {
  const api = await startApi();
  expect((await api.request('/v1/health/values/client1?check=nope')).json()).toMatchObject({ Values: [] });
  const { status, text } = await api.request('/v1/health/values/client1');
  expect([status, text]).toEqual([400, 'Missing check: it is the id of a check of the node']);
});
