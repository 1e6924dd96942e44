import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { dockerCheck } from '../../../checks/types/docker.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { HttpServer } from '../../http/server.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

const folder = mkdtempSync(path.join(os.tmpdir(), 'rollcall-docker-'));
const socketPath = path.join(folder, 'docker.sock');

function frame(stream: number, text: string): Buffer {
  const header = Buffer.alloc(8);
  header[0] = stream;
  header.writeUInt32BE(Buffer.byteLength(text), 4);
  return Buffer.concat([header, Buffer.from(text)]);
}

/** The three API calls of a check. The first argument of the program selects the behaviour. */
const engine = await new HttpServer(({ url, body }) => {
  if (url === '/_ping') return { headers: { 'api-version': '1.41' }, body: 'OK' };
  const [, , , id, what] = url.split('/');
  const json = (status: number, value: object) => ({
    status,
    headers: { 'content-type': 'application/json' },
    body: value,
  });
  if (url.startsWith('/v1.41/containers/'))
    return id === 'web'
      ? json(201, { Id: JSON.parse(body).Cmd.join('-') })
      : json(404, { message: `No such container: ${id}` });
  if (what !== 'start') return json(200, { Running: false, ExitCode: Number(id!.split('-')[1] ?? 0) });
  return {
    stream: (response) => {
      if (id === 'hang') return response.flushHeaders();
      if (id!.startsWith('warn')) response.write(frame(Number(id!.at(-1)), 'WARNING: slow\n'));
      response.write(frame(1, 'out\n'));
      response.end(frame(2, 'err | n=3\n'));
    },
  };
}).listen({ path: socketPath });

afterAll(() => {
  engine.close();
  rmSync(folder, { recursive: true });
});

const http1 = hostHttp(hostLookup());

function run(container: string, args: string[], socket = socketPath, timeoutMs = 10_000, units = '') {
  const { spec } = define({ docker_container_id: container, args, interval: '10s' });
  return dockerCheck(http1, hostClock(), socket, async () => units).run(
    spec as SpecOf<'docker'>,
    context({ timeoutMs }),
  );
}

test.each([
  ['0', 'passing'],
  ['1', 'critical'],
  ['2', 'critical'],
])('exit code %s in the container is %s', async (code, status) => {
  expect(await run('web', ['exit', code])).toMatchObject({
    status,
    output: 'out\nerr | n=3\n',
    details: { exitCode: Number(code) },
  });
});

test.each([
  ['1', 'warning'],
  ['2', 'critical'],
])('exit code 1 after a WARNING in stream %s is %s', async (stream, status) => {
  expect(await run('web', ['warn', '1', stream])).toMatchObject({
    status,
    output: 'WARNING: slow\nout\nerr | n=3\n',
  });
});

test('the check does not connect to a socket that would start Docker', async () => {
  const units = `Listen=${socketPath} (Stream)\nActiveState=active\n\nActiveState=inactive`;
  expect(await run('web', ['exit', '0'], socketPath, 10_000, units)).toMatchObject({
    status: 'critical',
    output: expect.stringContaining('docker.service has not been started'),
  });
});

test('an unknown container, a missing engine and a timeout are critical', async () => {
  expect((await run('nope', ['true'])).output).toBe(
    'create exec failed for container nope: No such container: nope',
  );
  expect((await run('web', ['true'], path.join(folder, 'none.sock'))).output).toBe(
    `create exec failed for container web: dial unix ${folder}/none.sock: connect: no such file or directory`,
  );
  expect(await run('web', ['hang'], socketPath, 200)).toMatchObject({
    status: 'critical',
    output: 'Timed out (200ms) running check in container web',
  });
});
