import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import http from 'node:http';
import os from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { dockerCheck } from '../../../checks/types/docker.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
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
const engine = http.createServer((request, response) => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk) => chunks.push(chunk));
  request.on('end', () => {
    const body = chunks.length === 0 ? {} : JSON.parse(Buffer.concat(chunks).toString());
    if (request.url === '/_ping') return void response.writeHead(200, { 'api-version': '1.41' }).end('OK');
    const [, , , id, what] = request.url!.split('/');
    const json = (status: number, value: object) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(value));
    if (request.url!.startsWith('/v1.41/containers/')) {
      if (id !== 'web') json(404, { message: `No such container: ${id}` });
      else json(201, { Id: body.Cmd.join('-') });
    } else if (what === 'start') {
      if (id === 'hang') response.writeHead(200).flushHeaders();
      else {
        response.write(frame(1, 'out\n'));
        response.end(frame(2, 'err | n=3\n'));
      }
    } else json(200, { Running: false, ExitCode: Number(id!.split('-')[1] ?? 0) });
  });
});

beforeAll(async () => {
  engine.listen(socketPath);
  await once(engine, 'listening');
});
afterAll(() => {
  engine.closeAllConnections();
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
