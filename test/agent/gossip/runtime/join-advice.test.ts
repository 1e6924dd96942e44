import { expect, test } from 'vitest';
import { startGossip } from '../../../../agent/gossip/runtime/gossip-client.ts';
import { withJoinAdvice } from '../../../../agent/gossip/runtime/join-advice.ts';
import { serve } from '../../../http/serve.ts';

test('joining a default port that is not for gossip names its purpose', () => {
  expect(withJoinAdvice('connection closed without a response', 8300)).toBe(
    'connection closed without a response; port 8300 is usually that of RPC between agents and servers: join the gossip port, 8301 by default',
  );
  expect(withJoinAdvice('connection refused', 8301)).toBe('connection refused');
});

test('only a host that is not enrolled is told to set `encrypt`', () => {
  const message = 'the member uses another gossip key';
  expect(withJoinAdvice(message, 8301)).toBe(`${message}: use the same \`encrypt\` on both`);
  expect(withJoinAdvice(message, 8301, { isEnrolled: true })).toBe(message);
});

test('joining an HTTP server on another port asks for the gossip port', async () => {
  const { port } = await serve();
  const gossip = await startGossip({
    name: 'one',
    bind: { host: '127.0.0.1', port: 0 },
    inProcess: true,
  });
  try {
    const { failures } = await gossip.join([`127.0.0.1:${port}`]);
    expect(failures[0]?.message).toContain(`; is ${port} its gossip port (ports.serf_lan)?`);
  } finally {
    await gossip.stop();
  }
});
