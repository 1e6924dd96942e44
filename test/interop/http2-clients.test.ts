/** Java's standard HTTP client and `curl --http2` offer HTTP/2 with the header `Upgrade: h2c`. */
import { fileURLToPath } from 'node:url';
import { execa, type ResultPromise } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { AlertingServer, polling } from '../agent/api/client/alerting-server.ts';
import { describeWithPeers } from '../peers.ts';

const javaProgram = fileURLToPath(new URL('Subscribe.java', import.meta.url));

/** Returns the lines that a program has printed so far. It is killed after the test. */
function linesOf(program: ResultPromise): () => string[] {
  let out = '';
  program.stdout!.on('data', (chunk) => {
    out += chunk;
  });
  onTestFinished(async () => {
    program.kill();
    await program;
  });
  return () => out.split('\n').filter((line) => line.includes('"Kind":"alert.'));
}

describeWithPeers('clients that offer HTTP/2', ['java', 'curl'], () => {
  test('follow the alerts with a cursor, and acknowledge them', async () => {
    const server = await AlertingServer.start();
    const curl = ['--http2', '-sSN', '--fail-with-body', '-H', `X-Consul-Token: ${server.token}`];
    const stream = `${server.url}/v1/events/stream?kind=alert.*&cursor=curl`;
    const env = { ROLLCALL_HTTP_TOKEN: server.token };
    const subscribers = [
      linesOf(execa('curl', [...curl, '-H', 'Accept: application/x-ndjson', stream], { reject: false })),
      linesOf(execa('java', [javaProgram, server.url, 'java'], { env, reject: false, stderr: 'inherit' })),
    ];
    const cursors = async () => (await server.request('GET', '/v1/events/cursors')).json<unknown[]>();
    await expect.poll(cursors, polling).toHaveLength(2);

    await server.set({ a: 'fail' });
    await server.set({ a: 'pass' });
    const kinds = () => subscribers.map((lines) => lines().map((line) => JSON.parse(line).Kind));
    await expect.poll(kinds, polling).toEqual(Array(2).fill(['alert.opened', 'alert.resolved']));

    const { Offset } = JSON.parse(subscribers[0]!().at(-1)!);
    const body = JSON.stringify({ Offset });
    await execa('curl', [...curl, '-X', 'PUT', '-d', body, `${server.url}/v1/events/cursors/curl`]);
    for (const cursor of ['curl', 'java']) await server.untilAcknowledged(cursor);
  });
});
