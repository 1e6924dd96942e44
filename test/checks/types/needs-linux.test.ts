import { expect, test } from 'vitest';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

const types = checkTypes({ ...realCheckHost('needs-linux'), lacksLinux: true } as CheckHost);

async function run(keys: object) {
  const { spec } = define({ interval: '10s', ...keys });
  return (await types.load(spec.type)).run(spec, context());
}

test.each([
  { memory: true },
  { process: 'nginx' },
  { bond: '*' },
  { listeners: '*' },
  { listening: 80 },
  { os_service: 'nginx' },
  { os_service: '*' },
  { disk: '*' },
])('without Linux, %j says so and gives no verdict', async (keys) => {
  expect(await run(keys)).toEqual({
    status: 'warning',
    output: expect.stringContaining('needs Linux'),
    resultCause: { kind: 'other' },
    cannotCheck: true,
  });
});

test.each([
  [{ disk: '/' }, /^Disk \/: /],
  [{ load: true }, /^Load: /],
])('without Linux, %j is run', async (keys, output) => {
  expect((await run(keys)).output).toMatch(output);
});
