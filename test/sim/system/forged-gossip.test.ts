/** The warning `_server_members`. */
import { expect, test } from 'vitest';
import { alive, forger, startCluster, times } from './forger.ts';

test('invented members become no nodes, and share one warning that names their address', async () => {
  const { stopAnswering, settle, tell, stateOf, events } = await startCluster();
  stopAnswering();
  tell(...times(8, (n) => alive(`x${n}`, { id: `id-${n}`, dc: 'dc1' })));
  await settle(120_000);
  expect(await stateOf('x0')).toBeUndefined();
  expect(await events('node.failed')).toEqual([]);
  expect(await events('server.warning')).toMatchObject([{ Output: expect.stringContaining(forger.host) }]);
});
