import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

test.each([
  ['1a2b3c4d-4711', { Incident: '1a2b3c4d-4711' }],
  ['web-1', { Node: 'web-1' }],
  ['web-1/disk:/var', { Node: 'web-1', Check: 'disk:/var' }],
])('ack %s names the failure', async (failure, target) => {
  // The name of a personal token replaces the given name.
  const answers = { 'PUT /v1/notify/ack': { body: { By: 'Bob' } } };
  const { out, error, requests } = await ask(answers, ['ack', failure, '--by', 'ann']);
  expect(out).toBe(`${failure} is acknowledged by Bob.\n`);
  expect(error).toBe('note: --by was not used, because your token always acts as Bob\n');
  expect((await ask(answers, ['ack', failure, '--by', 'Bob'])).error).toBe('');
  expect(JSON.parse(requests.at(-1)!.body)).toEqual({ ...target, By: 'ann' });
});

test.each([
  ['shop/web', { Node: 'prod', Check: 'kubernetes:deployment/shop/web' }],
  ['kubernetes:deployment/shop/web', { Node: 'prod', Check: 'kubernetes:deployment/shop/web' }],
  ['disk:/var', { Node: 'web-2', Check: 'disk:/var' }],
  ['load', /several checks.*web-1.load.*web-2.load/],
])('ack %s needs no node if one such check fails', async (name, target) => {
  const checks = [
    ['prod', 'kubernetes:deployment/shop/web', 'critical'],
    ['web-1', 'disk:/var', 'passing'],
    ['web-2', 'disk:/var', 'warning'],
    ['web-1', 'load', 'critical'],
    ['web-2', 'load', 'critical'],
  ].map(([Node, CheckID, Status]) => ({ Node, CheckID, Status }));
  const answers = {
    'PUT /v1/notify/ack': { body: {} },
    'GET /v1/agent/members': { body: [{ Name: 'web-1' }] },
    'GET /v1/health/state/any': { body: checks },
  };
  const { error, requests } = await ask(answers, ['ack', name, '--by', 'ann']);
  if (target instanceof RegExp) expect(error).toMatch(target);
  else expect(JSON.parse(requests.at(-1)!.body)).toEqual({ ...target, By: 'ann' });
});
