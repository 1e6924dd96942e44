/** The tables of the real kernel and the real `ss`, with a program that is frozen. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type NetConnectOpts } from 'node:net';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { hostFacts } from '../../../checks/host/host-facts.ts';
import { listenersReader } from '../../../checks/host/listeners.ts';
import { listenersCheck } from '../../../checks/types/listeners.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { define } from '../fakes.ts';
import { context, realSandbox, until } from '../real-host.ts';

const program = `
  const listen = (options) => new Promise((resolve) => {
    const server = require('node:net').createServer((socket) => socket.on('error', () => {}));
    server.listen(options, () => resolve(server.address().port));
  });
  Promise.all([listen({ host: '127.0.0.1', port: 0 }), listen({ path: process.argv[1], backlog: 3 })])
    .then(([port]) => console.log(String(port)));`;

test('connections wait at the port and the socket of a frozen program, until it runs again', async ({
  skip,
}) => {
  if (spawnSync('ss', ['--version']).status !== 0) skip('needs ss of iproute2');
  const folder = mkdtempSync(`${tmpdir()}/rollcall-listeners-`);
  const path = `${folder}/an app.sock`;
  const child = spawn(process.execPath, ['--eval', program, path]);
  onTestFinished(() => {
    child.kill('SIGKILL');
    rmSync(folder, { recursive: true });
  });
  const port = Number(String((await once(child.stdout, 'data'))[0]));
  let nowMs = 0;
  const type = listenersCheck({
    facts: hostFacts({ list: async () => [] }),
    sandbox: realSandbox().sandbox,
    clock: { nowMs: () => nowMs },
  });
  const spec = define({ listeners: '*', interval: '15s' }).spec as SpecOf<'listeners'>;
  const memory = new Map();
  const results = async (afterMs: number) => {
    nowMs += afterMs;
    const { items } = await type.run(spec, context({ memory }));
    const own = [String(port), path].map((name) => items!.find((item) => item.name === name));
    return own.map((item) => `${item?.status}: ${item?.output}`);
  };
  const healthy = [`passing: No connection waits at port ${port}`, `passing: No connection waits at ${path}`];
  expect(await results(0)).toEqual(healthy);

  child.kill('SIGSTOP');
  await until(() => readFileSync(`/proc/${child.pid}/stat`, 'latin1').includes(') T '));
  for (const address of [{ host: '127.0.0.1', port }, { path }] satisfies NetConnectOpts[]) {
    for (let clients = 0; clients < 4; clients++) {
      const socket = connect(address);
      await once(socket, 'connect');
      // A client that gives up stays in the queue.
      socket.destroy();
    }
  }
  expect(await results(15_000)).toEqual(
    healthy.map((text) => text.replace('No connection waits', '4 connections wait')),
  );
  expect(await results(60_000)).toEqual([
    expect.stringMatching(
      `^warning: 4 connections wait at port ${port}.*The oldest has waited for at least 1 min$`,
    ),
    `warning: 4 connections wait at ${path}. No more fit into the queue`,
  ]);

  child.kill('SIGCONT');
  await expect.poll(() => results(15_000)).toEqual(healthy);
});

test.for([
  { established: 5_000, seen: [0, 1, 2, 3, 4, 5] },
  { established: 5_001, seen: [0, 0, 0, 0, 4, 5] },
])('beside $established connections, a queue that grows by one in each run is seen as $seen', (row) => {
  const folder = mkdtempSync(`${tmpdir()}/rollcall-listeners-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const read = listenersReader(folder);
  const seen = row.seen.map((_, run) => {
    writeFileSync(`${folder}/snmp`, `Tcp: 1 200 120000 -1 7 ${run} 0 0 ${row.established} 90 90 0 0 0 0\n`);
    writeFileSync(
      `${folder}/tcp`,
      `   0: 00000000:0050 00000000:0000 0A 00000000:0000000${run} 00:00000000 00000000     0        0 4711 1\n`,
    );
    return read()[0]?.waiting;
  });
  expect(seen).toEqual(row.seen);
});

test('a Unix socket whose name is a number is no port', () => {
  const folder = mkdtempSync(`${tmpdir()}/rollcall-listeners-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/tcp`, '');
  writeFileSync(`${folder}/unix`, '0000000000000000: 00000002 00000000 00010000 0001 01 42 5432\n');
  expect(listenersReader(folder)()).toEqual([{ name: './5432', inode: '42', waiting: 0 }]);
});
