import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts, program } from './agents.ts';

/**
 * A module that makes the agent send a signal to itself when it opens its HTTP port. A signal from the test
 * could come too late.
 */
const signalAtListen = (signal: string, port: number) => `
  const { prototype } = require('node:net').Server;
  const { listen } = prototype;
  prototype.listen = function (...args) {
    this.once('listening', () => this.address().port === ${port} && process.kill(process.pid, '${signal}'));
    return listen.apply(this, args);
  };`;

test.each([
  ['SIGTERM', 'received SIGTERM: the agent is stopping'],
  ['SIGHUP', 'reloaded'],
])('%s during the start of an agent takes effect after the start', async (signal, effect) => {
  const folder = mkdtempSync(`${tmpdir()}/signal-at-start-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { http, serf } = await freePorts();
  const ports = { serf_lan: serf, http, dns: -1 };
  const config = { node_name: 'web', data_dir: `${folder}/data`, bind_addr: '127.0.0.1', ports };
  writeFileSync(`${folder}/agent.json`, JSON.stringify(config));
  writeFileSync(`${folder}/signal.cjs`, signalAtListen(signal, http));

  const args = ['--require', `${folder}/signal.cjs`, program, 'agent', '--config', `${folder}/agent.json`];
  const agent = execa(process.execPath, args, { all: true, reject: false });
  onTestFinished(() => void agent.kill('SIGKILL'));
  for await (const line of agent.iterable({ from: 'all' }))
    if (signal === 'SIGHUP' && line.includes(effect)) agent.kill('SIGTERM');
  const { exitCode, all } = await agent;
  expect(all).toMatch(new RegExp(`agent web started.*${effect}`, 's'));
  expect(exitCode).toBe(0);
});
