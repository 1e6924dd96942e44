import { expect, test } from 'vitest';
import { testPorts } from '../../../../agent/run/doctor/test-ports.ts';

// Any other error would end the leader, which tests the ports of client agents by itself.
test('a server that has lost its address refuses the test with an expected error', async () => {
  const target = { name: 'a1', host: '127.0.0.1', gossipPort: 1, rpcPort: null };
  const config = { gossipLabel: '', bind: { host: '192.0.2.1', port: 8301 } };
  await expect(testPorts(target, config, [])).rejects.toMatchObject({
    code: 'BUSY',
    message: expect.stringContaining('cannot open a socket for the test: bind EADDRNOTAVAIL'),
  });
});
