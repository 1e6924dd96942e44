import { execFileSync } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { nodeFlagsOfService } from '../bench/service-flags.ts';
import { freePorts, program, until } from './agents.ts';

const server = { server: true, bootstrap_expect: 1 };

const service = nodeFlagsOfService();

test.each([
  { agent: 'a server of the service', role: server, flags: service, size: 'execve' in process ? 16 : 4 },
  { agent: 'a server with a size of its own', role: server, flags: ['--max-semi-space-size=2'], size: 2 },
  { agent: 'a server whose configuration is a pipe', role: server, flags: service, size: 4, isPipe: true },
  { agent: 'a client agent of the service', role: {}, flags: service, size: 4 },
])(
  '$agent has a semi-space of $size MiB, and prints each warning once',
  async ({ role, flags, size, isPipe }) => {
    const folder = await mkdtemp(join(tmpdir(), 'rollcall-heap-'));
    const { http, serf, dns, server: rpc } = await freePorts();
    const config = {
      ...role,
      // biome-ignore lint/suspicious/noTemplateCurlyInString: a reference in the configuration
      node_name: '${env:HEAP_NODE}',
      bind_addr: '127.0.0.1',
      data_dir: join(folder, 'data'),
      ports: { http, dns, serf_lan: serf, server: rpc },
      // A key of Consul that has no effect.
      connect: { enabled: true },
    };
    const file = join(folder, 'agent.json');
    if (isPipe) execFileSync('mkfifo', [file]);
    const written = writeFile(file, JSON.stringify(config));
    if (!isPipe) await written;
    const agent = new ManagedProcess('heap', [...flags, program, 'agent', '--config', file], {
      HEAP_NODE: 'heap',
    });
    onTestFinished(async () => {
      await agent.kill();
      await rm(folder, { recursive: true, force: true });
    });
    await until('the agent has started', async () =>
      agent.lines.some((line) => line.includes('heap started')),
    );

    const command = (await readFile(`/proc/${agent.pid}/cmdline`, 'utf8')).split('\0');
    expect(command.filter((word) => word.includes('semi-space'))).toEqual([`--max-semi-space-size=${size}`]);
    expect(agent.lines.filter((line) => /connect\b/.test(line) && line.includes(file))).toHaveLength(1);
    expect(agent.lines.join('\n')).not.toContain('ExperimentalWarning');
    await agent.stop();
    expect(await agent.ended).toBe(0);
  },
);
