import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

test.each([
  ['1a2b3c4d-4711', { Incident: '1a2b3c4d-4711' }],
  ['web-1', { Node: 'web-1' }],
  ['web-1/disk:/var', { Node: 'web-1', Check: 'disk:/var' }],
])('ack %s names the failure', async (failure, target) => {
  const answers = { 'PUT /v1/notify/ack': { body: {} } };
  const { out, requests } = await ask(answers, ['ack', failure, '--by', 'ann']);
  expect(out).toBe(`${failure} is acknowledged by ann.\n`);
  expect(JSON.parse(requests.at(-1)!.body)).toEqual({ ...target, By: 'ann' });
});
