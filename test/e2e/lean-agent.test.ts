import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { serve } from '../http/serve.ts';
import { TestFleet, until } from './agents.ts';

/** Records the URLs of all scripts that the main thread has loaded, when the process exits. */
const recorder = `
  const { isMainThread } = require('node:worker_threads');
  if (isMainThread) process.once('exit', () => {
    const urls = [];
    const session = new (require('node:inspector').Session)();
    session.connect();
    session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url));
    session.post('Debugger.enable');
    require('node:fs').writeFileSync(__dirname + '/scripts.' + process.pid, urls.join('\\n'));
  });`;

test('a client agent does not load the large libraries that only other commands and servers need', async () => {
  const { port } = await serve(() => ({ body: 'well' }));
  const fleet = await TestFleet.create();
  onTestFinished(() => fleet.stop());
  const { folder } = fleet;
  const checks = [
    { name: 'web', http: `http://127.0.0.1:${port}/`, interval: '1s' },
    { name: 'port', tcp: `127.0.0.1:${port}`, interval: '1s' },
    { name: 'job', ttl: '1h' },
    // The packages have these two checks. The second runs a program, which must not load execa.
    { name: 'disks', disk: '*', interval: '1s' },
    { name: 'units', os_service: '*', interval: '1s' },
  ];
  const systemctl = `#!/bin/sh
    case "$*" in
      *list-units*) echo a.mount loaded active mounted ;;
      *) printf '%s\\n' Id=a.mount LoadState=loaded ActiveState=active SubState=mounted ;;
    esac`;
  await writeFile(join(folder, 'systemctl'), systemctl, { mode: 0o755 });
  await writeFile(join(folder, 'recorder.cjs'), recorder);
  await writeFile(join(folder, 'checks.json'), JSON.stringify({ checks }));
  const env = {
    NODE_OPTIONS: `--require ${join(folder, 'recorder.cjs')}`,
    PATH: `${folder}:${process.env.PATH}`,
  };
  const agent = await fleet.start('lean', ['--config', join(folder, 'checks.json')], {}, env);
  await until('the checks pass', async () => {
    const rows = await agent.get<Record<string, { Status: string; Output: string }>>('/v1/agent/checks');
    if (rows?.units?.Output !== 'Watching 1 unit' || !rows.disks?.Output) return false;
    return rows.web?.Status === 'passing' && rows.port?.Status === 'passing';
  });
  await agent.process.stop(30_000);

  const scripts = await readFile(join(folder, `scripts.${agent.process.pid}`), 'utf8');
  const files = scripts.split('\n').filter((url) => url.includes('/dist/agent/'));
  expect(files).toContainEqual(expect.stringContaining('/cli/main.js'));
  // A library could also be bundled, as these two are in the child process that reads the configuration.
  const bundledIn = async (url: string | URL) =>
    [
      ...new Set(
        (await readFile(new URL(url), 'utf8')).match(
          /\$ZodType\b|YAMLParseError|WS_ERR_INVALID_OPCODE|ExecaError/g,
        ),
      ),
    ].sort();
  expect(await bundledIn(new URL('../../dist/agent/programs/config-loader.cjs', import.meta.url))).toEqual([
    '$ZodType',
    'YAMLParseError',
  ]);
  expect((await Promise.all(files.map(bundledIn))).flat()).toEqual([]);
  expect(scripts).not.toContain('node:internal/deps/undici');
  const heavy =
    /\/node_modules\/(zod|yaml|ajv|execa|ws|undici|modern-tar|dns-packet|jose|openid-client|age-encryption|papaparse)\//;
  expect(scripts.split('\n').filter((url) => heavy.test(url))).toEqual([]);
});
