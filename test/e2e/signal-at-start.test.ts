import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { program } from '../launcher/command.ts';
import { Host } from '../launcher/host.ts';
import { freePorts } from './agents.ts';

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
  const ports = await freePorts();
  writeFileSync(`${folder}/signal.cjs`, signalAtListen(signal, ports.http));

  const command = [process.execPath, '--require', `${folder}/signal.cjs`, program];
  const host = new Host('web', folder, { bind: '127.0.0.1', ports, command });
  host.configure({});
  const agent = host.start(host.flags);
  onTestFinished(() => agent.kill());
  await expect.poll(host.log).toMatch(new RegExp(`agent web started.*${effect}`, 's'));
  if (signal === 'SIGHUP') agent.signal('SIGTERM');
  expect(await agent.ended).toBe(0);
});
