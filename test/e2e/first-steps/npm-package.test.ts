/** Follows the README's installation with npm, in a copy of the sources. It needs the npm registry. */
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { read } from '../../docs/documents.ts';
import {
  addStaleFiles,
  copyWorkingTree,
  expectManPages,
  expectWorkingServer,
  npmInstallation,
  repository,
  shell,
} from '../packages/installation.ts';

test("the README's command installs a working program with npm, and no file of an earlier build", async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-npm-package-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const clone = join(folder, 'used clone');
  await copyWorkingTree(clone);
  await symlink(join(repository, 'node_modules'), join(clone, 'node_modules'));
  await addStaleFiles(clone);

  const line = read('README.md').match(/^npm pack .*$/m)?.[0] ?? '';
  expect(line).toContain('npm install --global');
  const prefix = join(folder, 'prefix');
  await shell(clone, line, { npm_config_prefix: prefix });

  const installation = npmInstallation(prefix);
  await expectWorkingServer(installation, folder);
  expectManPages(installation.root);
  expect(await shell(installation.root, "find dist -name 'stale.*'")).toBe('');
});
