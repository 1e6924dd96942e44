import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ManagedProcess } from '../../examples/demo/process.ts';
import { freePorts, program, until } from './agents.ts';

/** Leaves a file for each process that loads the configuration. */
const recorder = `if (/child-main/.test(process.argv[1])) require('node:fs').writeFileSync(__dirname + '/loader.' + process.pid, '');`;

test('only a start with changed files needs a child process, and each start logs the warnings', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-cache-'));
  let agent: ManagedProcess | undefined;
  onTestFinished(async () => {
    await agent?.kill();
    rmSync(folder, { recursive: true });
  });
  const { http, serf } = await freePorts();
  const [etc, cache] = [join(folder, 'etc'), join(folder, 'data/.config-cache')];
  mkdirSync(etc);
  writeFileSync(join(folder, 'recorder.cjs'), recorder);
  writeFileSync(join(etc, 'checks.conf'), '');
  const settings = {
    data_dir: join(folder, 'data'),
    bind_addr: '127.0.0.1',
    ports: { http, serf_lan: serf, dns: -1 },
  };
  const configure = (name: string) =>
    writeFileSync(join(etc, 'agent.json'), JSON.stringify({ ...settings, checks: [{ name, ttl: '1h' }] }));

  /** Runs an agent, and returns the ids of its checks and the number of loaders so far. */
  async function run() {
    const env = { NODE_OPTIONS: `--require ${join(folder, 'recorder.cjs')}` };
    agent = new ManagedProcess('cached', [program, 'agent', '--config', etc], env);
    let checks = {};
    await until('the agent answers', async () => {
      const answer = await fetch(`http://127.0.0.1:${http}/v1/agent/checks`).catch(() => undefined);
      if (answer?.ok === true) checks = (await answer.json()) as object;
      return answer?.ok === true && existsSync(cache);
    });
    await agent.stop(30_000);
    expect(agent.lines).toContainEqual(expect.stringContaining('checks.conf: warning: is skipped'));
    return [...Object.keys(checks), readdirSync(folder).filter((name) => name.startsWith('loader.')).length];
  }

  configure('one');
  expect(await run()).toEqual(['one', 1]);
  expect(await run()).toEqual(['one', 1]);
  configure('two');
  expect(await run()).toEqual(['two', 2]);
});
