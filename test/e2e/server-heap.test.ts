import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { nodeFlagsOfService } from '../bench/service-flags.ts';
import { freePorts, program, until } from './agents.ts';

const server = { server: true, bootstrap_expect: 1 };

test.each([
  ['a server of the service', server, nodeFlagsOfService(), 'execve' in process ? 16 : 4],
  ['a server with a size of its own', server, ['--max-semi-space-size=2'], 2],
  ['a client agent of the service', {}, nodeFlagsOfService(), 4],
])('%s runs with the right young generation, and prints each warning once', async (_, role, flags, size) => {
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-heap-'));
  const { http, serf, dns, server: rpc } = await freePorts();
  const config = {
    ...role,
    node_name: 'heap',
    bind_addr: '127.0.0.1',
    data_dir: join(folder, 'data'),
    ports: { http, dns, serf_lan: serf, server: rpc },
    // A key of Consul that has no effect.
    connect: { enabled: true },
  };
  const file = join(folder, 'agent.json');
  await writeFile(file, JSON.stringify(config));
  const agent = new ManagedProcess('heap', [...flags, program, 'agent', '--config', file]);
  onTestFinished(async () => {
    await agent.kill();
    await rm(folder, { recursive: true, force: true });
  });
  await until('the agent has started', async () => agent.lines.some((line) => line.includes('heap started')));

  const command = (await readFile(`/proc/${agent.pid}/cmdline`, 'utf8')).split('\0');
  expect(command.filter((word) => word.includes('semi-space'))).toEqual([`--max-semi-space-size=${size}`]);
  expect(agent.lines.filter((line) => /connect\b/.test(line) && line.includes(file))).toHaveLength(1);
  expect(agent.lines.join('\n')).not.toContain('ExperimentalWarning');
  await agent.stop();
  expect(await agent.ended).toBe(0);
});
