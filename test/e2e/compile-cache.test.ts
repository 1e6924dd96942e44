/** The compile cache in the folder of the program. See agent/host/compile-cache.ts. */
import { chmodSync, chownSync, cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

let folder = '';
let cache = '';

/** Runs a command, and returns what Node.js says about the cache. */
async function run(umask = '022'): Promise<string> {
  const options = { extendEnv: false, env: { NODE_DEBUG_NATIVE: 'COMPILE_CACHE' } };
  const { stdout, stderr } = await execa(
    '/bin/sh',
    [
      '-c',
      `umask ${umask}; exec "$@"`,
      'sh',
      process.execPath,
      `${folder}/cli/main.cjs`,
      'members',
      '--help',
    ],
    options,
  );
  expect(stdout).toContain('Usage: rollcall members');
  return stderr;
}

describe.skipIf(Number.parseInt(process.versions.node, 10) < 24)('with the Node.js of the packages', () => {
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'rollcall-cache-'));
    cache = join(folder, 'compile-cache');
    for (const file of ['cli/main.cjs', 'programs/members.cjs'])
      cpSync(fileURLToPath(new URL(`../../dist/agent/${file}`, import.meta.url)), join(folder, file));
    await run();
  });

  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  test('a command uses the cache, and replaces a damaged one', async () => {
    expect(await run()).toContain('was accepted');
    for (const entry of readdirSync(cache, { recursive: true, withFileTypes: true }))
      if (entry.isFile()) writeFileSync(join(entry.parentPath, entry.name), 'damaged', { flag: 'r+' });
    expect(await run()).not.toContain('was accepted');
    expect(await run()).toContain('was accepted');
  });

  test.each([0o775, 0o757])('a cache that others may write to is not read (mode %i)', async (mode) => {
    chmodSync(cache, mode);
    expect(await run()).toBe('');
  });

  test.each(['isDirectory', 'isFile'] as const)(
    'a cache with an entry that others may write to is not read (%s)',
    async (kind) => {
      const entry = readdirSync(cache, { recursive: true, withFileTypes: true }).find((each) =>
        each[kind](),
      )!;
      chmodSync(join(entry.parentPath, entry.name), 0o777);
      expect(await run()).toBe('');
    },
  );

  test('the owner does not use the cache with a umask that would let others write to new folders', async () => {
    expect(await run('002')).toBe('');
  });

  test.runIf(process.geteuid?.() === 0)(
    'root leaves no files in the installation of another user',
    async () => {
      rmSync(cache, { recursive: true });
      chownSync(folder, 12_345, 0);
      await run();
      expect(readdirSync(folder)).not.toContain('compile-cache');
    },
  );

  test.runIf(process.geteuid?.() === 0)('the cache of another user is not read', async () => {
    chownSync(cache, 12_345, 0);
    expect(await run()).toBe('');
  });
});
