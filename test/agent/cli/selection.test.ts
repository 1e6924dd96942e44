/** Commands ask the servers for what they show: the responses do not grow with the catalog. */
import { expect, test } from 'vitest';
import { forward } from '../../http/forward.ts';
import { serve } from '../../http/serve.ts';
import { startApi } from '../api/http/harness.ts';
import { rollcall } from './harness.ts';

/** Runs a command with so many nodes, and returns the bytes of all responses. */
async function bytesOf(line: string, nodes: number): Promise<number> {
  const api = await startApi();
  for (let n = 0; n < nodes; n++) api.server.flap(`web-${n}`, n === 1 ? 'critical' : 'passing');
  let bytes = 0;
  const { address } = await serve({
    raw: (incoming, response) =>
      forward(api.url(incoming.url!), incoming, response).on('response', (answer) =>
        answer.on('data', (chunk: Buffer) => (bytes += chunk.length)),
      ),
  });
  await rollcall([...line.split(' '), '--http-addr', address]);
  return bytes;
}

test.each([
  'checks --node web-1',
  'checks --status critical',
  'checks web-1',
  'checks --node wbe-1',
  'history web-1',
  'history web-1/flap',
  'history wbe-1',
  'why web-1',
  'events --node web-1 --check flap',
  'ack web-1/flap',
  'silence add --for 1h --reason x --node web-1 --check flap',
])('%s reads as much with 200 nodes as with 2', async (line) => {
  const few = await bytesOf(line, 2);
  expect(few).toBeGreaterThan(0);
  expect(await bytesOf(line, 200)).toBeLessThan(few + 50);
});
