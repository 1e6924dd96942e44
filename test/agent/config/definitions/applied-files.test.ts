import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readAppliedFiles } from '../../../../agent/config/definitions/applied-files.ts';

const job = 'cron_jobs: [{name: db, every: 1h}]\n';
let folder = '';

function put(name: string, text: string): void {
  mkdirSync(dirname(join(folder, name)), { recursive: true });
  writeFileSync(join(folder, name), text);
}

async function problemsOf(prune: boolean, ...more: string[]): Promise<string[]> {
  const { problems } = await readAppliedFiles([folder, ...more.map((name) => join(folder, name))], { prune });
  return problems.map(({ level, at }) => `${level} ${relative(folder, at.file)}`);
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'fleet-files-'));
  put('web.yaml', 'cron_jobs: [{name: web, every: 1h}]');
});
afterEach(() => rmSync(folder, { recursive: true }));

test.each([
  ['jobs/db.yaml', job],
  ['a/b/c/d/e/db.yaml', job],
  ['.jobs/db.yaml', job],
  ['shop.example/db.yaml', job],
  ['shop.pl/db.yaml', job],
  ['.db.yaml', job],
  ['db.YAML', job],
  ['db.yaml.txt', '{"cron_jobs": []}'],
  ['db.yaml.bak', job],
  ['jobs/db', `# Jobs\n${job}`],
  ['jobs/db.yaml', 'encrypted'],
  ['db.yaml', ''],
  ['db.yaml', `---\n# ${job}`],
  ['db.json', '{}'],
])('%s with %j is a warning, and an error with prune', async (name, text) => {
  put(name, text);
  expect(await problemsOf(false)).toEqual([`warning ${name}`]);
  expect(await problemsOf(true)).toEqual([`error ${name}`]);
});

test('an empty folder and a link to a missing folder are errors with prune', async () => {
  mkdirSync(join(folder, 'empty'));
  symlinkSync('not-mounted', join(folder, 'jobs'));
  expect((await problemsOf(true, 'empty')).sort()).toEqual(['error empty', 'error jobs']);
});

test('prune accepts the other files of a repository, and a subfolder that is named too', async () => {
  put('jobs/db.yaml', job);
  put('none.yaml', 'targets: []');
  put('Makefile', 'apply:\n\trollcall apply --prune .');
  put('.github/ci.yml', 'on: push');
  for (const name of ['README.md', 'old.yaml.disabled', 'web.yaml~', '.web.yaml.swp']) put(name, job);
  put('old.disabled/db.yaml', job);
  symlinkSync('.', join(folder, 'loop'));
  expect(await problemsOf(true, 'jobs')).toEqual([]);
});

const disks = 'id: host-disks, disk: "*", interval: 1m';

test.each([
  [`{${disks}}, {${disks}}`, '"replaces_default: host-disks"'],
  [`{${disks}, replaces_default: host-disks}`, 'an id of its own'],
  ['{id: db, disk: "*", interval: 1m, replaces_default: host-disk}', 'host-disks'],
  ['{id: host-disks, warning: 90%}', 'copy the check from /usr/lib/rollcall/etc/checks.yaml'],
  ['{id: db, replaces_default: host-memory, warning: 90%}', 'the whole default check host-memory'],
])('the error about %s says how to change a default check', async (checks, advice) => {
  put('web.yaml', `fleet_checks: [${checks}]`);
  const { problems } = await readAppliedFiles([folder]);
  expect(problems).toMatchObject([{ level: 'error', message: expect.stringContaining(advice) }]);
});

test('joined mail addresses are an error without asking the servers', async () => {
  const mail = { name: 'mail', type: 'email', server: 'smtp:587', from: 'a@example.com' };
  const withRecipient = (entry: string) => {
    put('notify.yaml', JSON.stringify({ notify: { receivers: [{ ...mail, to: [entry] }] } }));
    return problemsOf(false);
  };
  expect(await withRecipient('Bob <i@example.com>')).toEqual([]);
  expect(await withRecipient('h@example.com, Bob <i@example.com>')).toEqual(['error notify.yaml']);
});
