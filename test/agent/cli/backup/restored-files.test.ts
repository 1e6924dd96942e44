import { chmodSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Accounts } from '../../../../agent/cli/backup/accounts.ts';
import { FilePlan } from '../../../../agent/cli/backup/file-plan.ts';
import { RestoredFiles } from '../../../../agent/cli/backup/restored-files.ts';
import type { Backup } from '../../../../proto/runtime/store/backup-file.ts';

const isRoot = process.geteuid!() === 0;
const accounts = new Accounts();
const thisUser = {
  user: accounts.nameOf('passwd', process.geteuid!()),
  group: accounts.nameOf('group', process.getegid!()),
};

/**
 * Restores a private directory with one private file onto a host that has both already, readable for
 * everybody.
 */
async function restoreOverExisting(owner: { user: string; group: string }) {
  const configDir = mkdtempSync(join(tmpdir(), 'rollcall-restored-'));
  onTestFinished(() => rmSync(configDir, { recursive: true }));
  const path = join(configDir, 'smtp.password');
  writeFileSync(path, 'secret');
  chmodSync(configDir, 0o755);
  chmodSync(path, 0o644);
  const backup: Pick<Backup, 'configDir' | 'files' | 'serviceFiles'> = {
    configDir: '/etc/rollcall.d',
    serviceFiles: [],
    files: [
      { path: '/etc/rollcall.d', content: null, mode: 0o750, ...owner },
      { path: '/etc/rollcall.d/smtp.password', content: Buffer.from('secret'), mode: 0o640, ...owner },
    ],
  };
  const files = new RestoredFiles();
  await files.write(await FilePlan.of({ backup, configDir, flags: {}, keepsConfig: false }));
  const paths = [configDir, path];
  return { files, paths, modes: () => paths.map((each) => statSync(each).mode & 0o777) };
}

test('existing files get the modes that they had on the old server, and undo gives them their own again', async () => {
  const { files, modes } = await restoreOverExisting(thisUser);
  expect([modes(), files.notes]).toEqual([[0o750, 0o640], []]);
  await files.undo();
  expect(modes()).toEqual([0o755, 0o644]);
});

test.each([
  ['no-such-user', 'no-such-user'],
  ['', '(an id without a name)'],
])(
  'existing files become private even if the old owner "%s" has no account here, and root is told about that owner',
  async (user, shown) => {
    const { files, paths, modes } = await restoreOverExisting({ ...thisUser, user });
    expect(modes()).toEqual([0o750, 0o640]);
    expect(files.notes).toEqual(
      isRoot ? paths.map((path) => expect.stringContaining(`${path} belonged to ${shown}:`)) : [],
    );
  },
);
