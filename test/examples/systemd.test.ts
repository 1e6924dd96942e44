import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Command } from 'commander';
import { expect, test } from 'vitest';
import { requestOf, withAgentFlags } from '../../agent/cli/commands/agent.ts';
import { mallocEnvOfService, nodeFlagsOfService, serviceCommand } from '../bench/service-flags.ts';

test('Node.js accepts the flags of the systemd service', async () => {
  const flags = nodeFlagsOfService();
  expect(flags.length).toBeGreaterThan(0);
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '-p', '"started"']);
  expect(stdout).toBe('started\n');
});

test('the agent accepts the options of the systemd service', () => {
  const [, , , ...options] = serviceCommand();
  const command = withAgentFlags(new Command()).exitOverride();
  command.parse(options, { from: 'user' });
  expect(requestOf(command.opts())).toMatchObject({
    paths: ['/etc/rollcall.d'],
    flags: { dataDir: '/var/lib/rollcall' },
  });
});

test('an agent of the packages and of the container has the flags of the systemd service', () => {
  const script = readFileSync(new URL('../../agent/package/rollcall', import.meta.url), 'utf8');
  expect(/^exec .*$/m.exec(script)?.[0].match(/--\S+/g)).toEqual(nodeFlagsOfService());
  const defaults = [...script.matchAll(/\{(MALLOC_\w+):-(\w+)\}/g)].map(([, name, value]) => [name, value]);
  expect(Object.fromEntries(defaults)).toEqual(mallocEnvOfService());
});
