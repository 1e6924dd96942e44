import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, test } from 'vitest';
import { realCheckHost } from '../../../checks/host/real-check-host.ts';
import { type CheckHost, checkTypes } from '../../../checks/types/index.ts';
import { listeningCheck } from '../../../checks/types/listening.ts';
import { hasLinuxProc } from '../../../proto/runtime/linux.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

test('a closed port is found at the next run, and the program gets no connection', async ({ skip }) => {
  if (!hasLinuxProc) skip('needs /proc/net of Linux');
  let connections = 0;
  const server = createServer(() => connections++).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const { spec } = define({ listening: port, interval: '20s' });
  const type = await checkTypes(realCheckHost('listening') as CheckHost).load(spec.type);

  const whileOpen = await type.run(spec, context());
  await once(server.close(), 'close');
  expect([whileOpen, await type.run(spec, context()), connections]).toEqual([
    { status: 'passing', output: `A program listens at port ${port}` },
    {
      status: 'critical',
      output: `Nothing listens at TCP port ${port}`,
      resultCause: { kind: 'not-listening' },
    },
    0,
  ]);
});

test.each([
  [0, 'passing'],
  [1_000, 'passing'],
  [1_001, 'critical'],
])('with `listening_uid: 1000`, a socket of the user %i is %s', async (uid, status) => {
  const type = listeningCheck({ listenersAt: async () => [{ name: '80', inode: '1', waiting: 0, uid }] });
  const { spec } = define({ listening: 80, listening_uid: 1_000, interval: '20s' });
  expect(await type.run(spec as SpecOf<'listening'>, context())).toMatchObject({ status });
});
