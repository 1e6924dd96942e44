/** What the commands load decides their time. See "Time of a command" in CONTRIBUTING.md. */
import { readFileSync } from 'node:fs';
import { cp, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { serveForFile } from '../http/serve.ts';

/**
 * Records the scripts that the process has loaded, and the tag that V8 compares before it accepts compiled
 * code.
 */
const recorder = `
  process.once('exit', () => {
    const modules = [...process.moduleLoadList];
    const urls = [];
    const session = new (require('node:inspector').Session)();
    session.connect();
    session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url));
    session.post('Debugger.enable');
    const tag = require('node:v8').cachedDataVersionTag();
    require('node:fs').writeFileSync(__dirname + '/loaded.json', JSON.stringify({ modules, urls, tag }));
  });`;

const root = fileURLToPath(new URL('../../', import.meta.url));
const { port } = await serveForFile(() => ({ status: 500, body: 'no leader' }));
let folder = '';

/** Lays out the launcher script as the packages do. */
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rollcall-lean-'));
  await mkdir(join(folder, 'bin'));
  await cp(join(root, 'agent/package/rollcall'), join(folder, 'bin/rollcall'));
  await symlink(process.execPath, join(folder, 'bin/node'));
  await symlink(join(root, 'dist'), join(folder, 'dist'));
  await symlink('bin/rollcall', join(folder, 'rollcall'));
  await writeFile(join(folder, 'recorder.cjs'), recorder);
});

afterAll(async () => {
  await rm(folder, { recursive: true, force: true });
});

test.each(['members', 'problems', 'checks'])(
  '%s loads little code, and only the modules of Node.js that it needs',
  async (name) => {
    const env = { NODE_OPTIONS: `--require ${folder}/recorder.cjs` };
    const { stderr } = await execa({
      env,
      reject: false,
    })`${folder}/rollcall ${name} --http-addr 127.0.0.1:${port}`;
    expect(stderr).toContain('no leader');

    const { modules, urls, tag } = JSON.parse(readFileSync(join(folder, 'loaded.json'), 'utf8'));
    const files = urls.flatMap((url: string) => /\/(dist|node_modules)\/.*/.exec(url)?.[0] ?? []);
    expect(files).toContain('/dist/agent/cli/main.js');
    const bytes = files.reduce((sum: number, file: string) => sum + readFileSync(join(root, file)).length, 0);
    expect(bytes).toBeLessThan(250_000);
    expect(modules).toContain('NativeModule http');
    expect(modules.filter((text: string) => /^NativeModule (zlib|tls|.*undici.*)$/.test(text))).toEqual([]);
    // With another tag than that of Node.js without flags, Node.js would compile its own modules anew.
    expect(tag).toBe(Number((await execa`${process.execPath} --print v8.cachedDataVersionTag()`).stdout));
  },
);
