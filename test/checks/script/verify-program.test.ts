import { expect, test } from 'vitest';
import { type ProgramOptions, verifyProgram } from '../../../checks/script/verify-program.ts';
import type { FileFacts } from '../../../proto/runtime/check-host.ts';

/** A fake file system: path → permissions, or target of a symbolic link. */
const tree: Record<string, number | string> = {
  '/bin': '/usr/bin',
  '/bin/sh': '/usr/bin/sh',
  '/usr/bin': 0o755,
  '/usr/bin/sh': 0o755,
  '/usr/bin/python3.11': 0o755,
  '/usr/bin/notes.txt': 0o644,
  '/opt': 0o755,
  '/opt/check': 0o755,
  '/opt/open': 0o757,
  '/opt/link': '/shared/check',
  '/shared': 0o777,
  '/shared/check': 0o755,
  '/tmp': 0o1777,
  '/tmp/check.py': 0o644,
};
const folders = new Set(['/bin', '/usr/bin', '/opt', '/shared', '/tmp']);

const facts = {
  async file(path: string): Promise<FileFacts> {
    const entry = tree[path];
    if (entry === undefined) throw Object.assign(new Error('gone'), { code: 'ENOENT' });
    if (typeof entry === 'string') return facts.file(entry);
    return { path, mode: entry, uid: 0, isFile: !folders.has(path), modifiedWallMs: 0 };
  },
  sha256: async (path: string) => (path === '/opt/check' ? 'aa' : 'bb').repeat(32),
};

function ask(argv: string[], more: Partial<ProgramOptions> = {}) {
  return verifyProgram({ argv, cwd: '/', path: '/usr/bin:/opt', sha256: '', ...more }, facts);
}

test('a name is searched in PATH, and a path is not', async () => {
  expect(await ask(['sh', '-c', 'x'])).toEqual({ ok: true, argv: ['/usr/bin/sh', '-c', 'x'] });
  expect(await ask(['check'])).toEqual({ ok: true, argv: ['/opt/check'] });
  expect(await ask(['./check', 'a'], { cwd: '/opt' })).toEqual({ ok: true, argv: ['/opt/check', 'a'] });
});

test("a missing program has Consul's text", async () => {
  expect(await ask(['/no/such'])).toEqual({
    ok: false,
    reason: 'fork/exec /no/such: no such file or directory',
  });
  expect(await ask(['nope'])).toEqual({
    ok: false,
    reason: 'exec: "nope": executable file not found in $PATH',
  });
  expect(await ask(['notes.txt'])).toMatchObject({ ok: false });
});

test('a program that others can write is refused, with the command that fixes it', async () => {
  expect(await ask(['/opt/open'])).toEqual({
    ok: false,
    reason:
      'refused to run /opt/open: /opt/open is writable by others (mode 0757); fix it with: chmod o-w /opt/open',
  });
});

test('a program in a folder that others can write is refused, also behind a symbolic link', async () => {
  expect(await ask(['/shared/check'])).toMatchObject({
    reason: expect.stringContaining('/shared is writable'),
  });
  expect(await ask(['/opt/link'])).toMatchObject({ reason: expect.stringContaining('/shared is writable') });
});

test('with an interpreter, the script is verified', async () => {
  expect(await ask(['python3.11', '/tmp/check.py'])).toMatchObject({
    reason: expect.stringContaining('/tmp is writable by others (mode 1777)'),
  });
  expect(await ask(['sh', '-c', '/tmp/check.py'])).toMatchObject({ ok: true });
  expect(await ask(['/bin/sh', 'check'], { cwd: '/opt' })).toMatchObject({ ok: true });
});

test('a program with a SHA-256 runs only with that content', async () => {
  expect(await ask(['/opt/check'], { sha256: 'aa'.repeat(32) })).toMatchObject({ ok: true });
  expect(await ask(['/opt/check'], { sha256: 'cc'.repeat(32) })).toMatchObject({
    ok: false,
    reason: expect.stringMatching(/its SHA-256 is (aa){32}, but the definition requires (cc){32}$/),
  });
  expect(await ask(['sh', '/opt/check'], { sha256: 'aa'.repeat(32) })).toMatchObject({ ok: true });
});
