/** Commands ask the servers for what they show: the responses do not grow with the catalog. */
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { startApi } from '../api/http/harness.ts';
import { rollcall } from './harness.ts';

/** Runs a command with so many nodes, and returns the bytes of all responses. */
async function bytesOf(line: string, nodes: number): Promise<number> {
  const api = await startApi();
  for (let n = 0; n < nodes; n++) api.server.flap(`web-${n}`, n === 1 ? 'critical' : 'passing');
  let bytes = 0;
  const proxy = createServer(({ url = '', method }, response) => {
    request(api.url(url), { method }, (answer) => {
      answer.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
      });
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
    }).end();
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => proxy.close().closeAllConnections());
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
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
