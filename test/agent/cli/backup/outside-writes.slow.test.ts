/** `rollcall restore` on a new host, with backups that somebody has changed. */
import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { gunzipSync, gzipSync } from 'node:zlib';
import { packTar, unpackTar } from 'modern-tar';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Accounts } from '../../../../agent/cli/backup/accounts.ts';
import { loadArchive } from '../../../../agent/cli/backup/saved-state.ts';
import {
  type Backup,
  packBackup,
  type SavedFile,
  unpackBackup,
} from '../../../../proto/runtime/store/backup-file.ts';
import { writeArchive } from '../../../../proto/runtime/store/snapshot-archive.ts';
import { snapshotBytes } from '../../../../proto/runtime/store/snapshot-file.ts';
import { encodeState, viewState } from '../../../../server/state/fsm/snapshot.ts';
import type { State } from '../../../../server/state/fsm/state.ts';
import { rollcall } from '../harness.ts';

const fixture = readFileSync(new URL('../../../fixtures/releases/1.4.0/server.backup', import.meta.url));
const original = await withoutServerAddresses((await unpackBackup(fixture))!);
const oldConfig = original.configDir;
const accounts = new Accounts();
const owner = {
  user: accounts.nameOf('passwd', process.geteuid!()),
  group: accounts.nameOf('group', process.getegid!()),
};

/** Has the backup in `backup`, and stands for the new host in `host`. */
let home: string;
const at = (path: string) => join(home, 'host', path);
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'rollcall-outside-'));
  for (const name of ['etc', 'system']) mkdirSync(at(name), { recursive: true });
  writeFileSync(at('system/passwd'), 'old');
  chmodSync(at('system/passwd'), 0o644);
  symlinkSync(at('system'), at('etc/folder-link'));
  symlinkSync(at('system/passwd'), at('etc/file-link'));
});
afterEach(() => rmSync(home, { recursive: true }));

/** A restore connects to the old servers, whose ports another test may be using now. */
async function withoutServerAddresses(backup: Backup, edit = (_: State) => {}): Promise<Backup> {
  const { header, state } = await loadArchive('the fixture', backup.snapshot);
  edit(state);
  const meta = { ...header.meta, membership: { ...header.meta.membership, addresses: {} } };
  const bytes = await buffer(snapshotBytes({ ...header, meta }, encodeState(viewState(state))));
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  const archive = await writeArchive({ meta, size: bytes.length, sha256, bytes: Readable.from([bytes]) });
  return { ...backup, snapshot: await buffer(archive) };
}

function file(path: string, text = 'new', mode = 0o644): SavedFile {
  return { path, content: Buffer.from(text), mode, ...owner };
}

function folderWithFile(access: Partial<SavedFile>): Partial<Backup> {
  const path = `${oldConfig}/scripts`;
  return { files: [{ path, content: null, mode: 0o755, ...owner, ...access }, file(`${path}/a`)] };
}

/**
 * Restores the backup with more files and other fields. Passes `--data-dir` unless `changes` has a data
 * directory.
 */
async function restore(changes: Partial<Backup>, ...options: string[]) {
  const configFiles = original.files.filter(({ path }) => path.startsWith(oldConfig));
  const files = [...configFiles.map((each) => ({ ...each, ...owner })), ...(changes.files ?? [])];
  writeFileSync(`${home}/backup`, await packBackup({ ...original, ...changes, files, events: gzipSync('') }));
  const folders = ['--config', at('etc'), ...(changes.dataDir ? [] : ['--data-dir', at('data')])];
  const flags = [
    ...folders,
    ...(options.includes('--node') ? [] : ['--node', 'new']),
    '--bind',
    '127.0.0.1',
    ...options,
  ];
  return rollcall(['restore', `${home}/backup`, ...flags], { ROLLCALL_HTTP_ADDR: '127.0.0.1:1' });
}

async function expectRefused(changes: Partial<Backup>, line: RegExp): Promise<void> {
  const state = () =>
    readdirSync(at(''), { recursive: true, encoding: 'utf8' }).map((name) => {
      const { mode, uid, ino } = lstatSync(at(name));
      return { name, mode, uid, ino };
    });
  const before = state();
  const { code, error } = await restore(changes, '--yes');
  expect(error).toMatch(line);
  expect(error).toContain('add --allow-outside-writes');
  expect([code, state()]).toEqual([2, before]);
}

const asService = (saved: SavedFile) => ({ files: [saved], serviceFiles: [saved.path] });

test.each<[string, () => Partial<Backup>, RegExp]>([
  ['one more file', () => ({ files: [file(at('system/job'))] }), /create \S+system\/job /],
  ['a folder with a similar name', () => ({ files: [file(at('etc.d/job'))] }), /create \S+etc\.d\/\n/],
  ['a line break in a path', () => ({ files: [file(at('system/a\nb'))] }), /system\/a b /],
  ['a file in the data directory', () => ({ files: [file(at('data/a'))] }), /create \S+data\/a /],
  ['a false file of the service', () => asService(file(at('system/passwd'))), /replace \S+passwd /],
  [
    'another mode for a file of the host',
    () => asService(file(at('system/passwd'), 'old', 0o666)),
    /set owner and mode of \S+passwd .*666/,
  ],
  ['its own data directory', () => ({ dataDir: at('system/data') }), /use \S+system\/data as the data/],
  ['a file below a link', () => ({ files: [file(`${oldConfig}/folder-link/job`)] }), /link to \S+system\n/],
  [
    'another mode for a link',
    () => ({ files: [file(`${oldConfig}/file-link`, 'old', 0o666)] }),
    /link to \S+passwd\n/,
  ],
  ['a folder that everybody may write', () => folderWithFile({ mode: 0o777 }), /lets another user write/],
])('without a terminal, a backup with %s is refused and changes nothing', (_, changes, line) =>
  expectRefused(changes(), line),
);

test
  .runIf(process.geteuid!() === 0)
  .each([{ user: 'daemon' }, { user: '1' }, { group: 'daemon', mode: 0o770 }])(
  'root does not give a folder of the configuration to %j without permission',
  (access) => expectRefused(folderWithFile(access), /lets another user write/),
);

test('a backup that calls / its configuration directory writes only to the directory of the command', async () => {
  await restore({ configDir: '/', files: [file(at('system/job'))] });
  expect([at('system/job'), at(`etc/${at('system/job')}`)].map(existsSync)).toEqual([false, true]);
});

test('--dry-run lists the writes, and --allow-outside-writes makes them, without a setuid bit', async () => {
  const changes = { files: [file(at('system/job'), 'new', 0o4755)] };
  const { out } = await restore(changes, '--dry-run', '--format', 'json');
  expect(JSON.parse(out).OutsideWrites).toEqual([
    `create ${at('system/job')} (${owner.user}:${owner.group}, mode 755)`,
  ]);
  expect((await restore(changes, '--dry-run')).out).toMatch(/cannot tell who wrote.*need your permission/s);
  expect(await restore(changes, '--allow-outside-writes')).toMatchObject({ code: 0 });
  expect(statSync(at('system/job')).mode & 0o7777).toBe(0o755);
});

test.each([
  ['is the same in the backup', () => asService(file(at('system/passwd'), 'old'))],
  ['does not belong to the service', () => ({ files: [file(at('system/passwd'))] })],
])('a file of the host that %s stays, and needs no permission', async (_, changes) => {
  expect(await restore(changes())).toMatchObject({ code: 0 });
  expect(readFileSync(at('system/passwd'), 'utf8')).toBe('old');
});

test('a replaced file is kept even if the backup has the copy from an earlier restore', async () => {
  writeFileSync(at('etc/a'), 'of this host');
  await restore({ files: [file(`${oldConfig}/a`), file(`${oldConfig}/a.orig`)] });
  expect(readFileSync(at('etc/a.2.orig'), 'utf8')).toBe('of this host');
});

test.each([
  { name: 'files/etc/rollcall.d/../passwd' },
  { name: 'files/etc/rollcall.d/a//', type: 'directory' as const },
  { name: 'files/etc/rollcall.d/a', type: 'symlink' as const, linkname: '/etc' },
  { name: 'files/etc/rollcall.d/a', type: 'link' as const, linkname: '/etc/passwd' },
])('a backup with the entry %j is always refused', async (header) => {
  const entries = await unpackTar(gunzipSync(fixture));
  const tar = await packTar([...entries, { header: { ...header, size: 0 } }]);
  await expect(unpackBackup(gzipSync(tar))).rejects.toThrow(/unexpected file|neither a regular file/);
});

test('--allow-outside-writes is refused for a running cluster', async () => {
  writeFileSync(`${home}/backup`, fixture);
  const flags = ['--http-addr', '127.0.0.1:1', '--allow-outside-writes'];
  expect(await rollcall(['restore', `${home}/backup`, ...flags])).toMatchObject({
    code: 2,
    error: expect.stringContaining('--allow-outside-writes is for a restore on a new server'),
  });
});

test('the restore lists the checks that only the old server may run, unless the new server has its name', async () => {
  const checks = [{ id: 'port', tcp: '127.0.0.1:80', interval: '1m' }];
  const { snapshot } = await withoutServerAddresses(original, ({ applied }) => {
    applied.targets.clear();
    const store = (kind: 'targets' | 'fleet_checks', name: string, keys: object) =>
      applied[kind].set(name, { kind, name, revision: 1, source: JSON.stringify(keys) });
    store('targets', 'blog', { name: 'blog', from: { select: { node: original.node } }, checks });
    store('targets', 'wiki', { name: 'wiki', from: { select: { node: [original.node, 'n*'] } }, checks });
    store('fleet_checks', 'port', { ...checks[0], select: { node: original.node } });
  });
  const dryRun = await restore({ snapshot }, '--dry-run', '--node', original.node);
  expect(dryRun).toMatchObject({ code: 0, out: expect.not.stringContaining('only to an old server') });
  const { out } = await restore({ snapshot });
  expect(
    /these checks are assigned only to an old server.*To move a check.*\n\n((?: {2}.*\n)+)/.exec(out)?.[1],
  ).toBe(`  target blog (${original.node})\n  fleet check port (${original.node})\n`);
});
