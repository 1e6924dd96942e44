/** The installations with npm that ../first-steps/npm-git.test.ts leaves out. They need the npm registry. */
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { read } from '../../docs/documents.ts';
import {
  addStaleFiles,
  commitWorkingTree,
  copyWorkingTree,
  expectManPages,
  expectWorkingServer,
  npmInstallation,
  repository,
  shell,
  withLatestNpm,
} from './installation.ts';

test("the guide's tarball installs a working program, and no file of an earlier build", async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-npm-package-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const clone = join(folder, 'used clone');
  await copyWorkingTree(clone);
  await symlink(join(repository, 'node_modules'), join(clone, 'node_modules'));
  await addStaleFiles(clone);

  const line = read('docs/how-to/install.md').match(/^npm pack .*$/m)?.[0] ?? '';
  expect(line).toContain('npm install --global');
  const prefix = join(folder, 'prefix');
  await shell(clone, line, { npm_config_prefix: prefix });

  const installation = npmInstallation(prefix);
  await expectWorkingServer(installation, folder);
  expectManPages(installation.root);
  expect(await shell(installation.root, "find dist -name 'stale.*'")).toBe('');
});

test('a global installation from a git URL fails without --install-links, and names that option', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-npm-git-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const url = await commitWorkingTree(join(folder, 'repository'));
  const env = { npm_config_prefix: join(folder, 'prefix') };
  await expect(shell(folder, `npm install --global --allow-git=root ${url}`, env)).rejects.toThrow(
    'add the option --install-links',
  );
});

// It builds rollcall three times, so it has three times the time of the other tests.
test("the guide's git commands work: globally with the npm of Node.js, and in a project with the latest npm", async () => {
  const folder = await mkdtemp(join(tmpdir(), 'rollcall-npm-git-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const url = await commitWorkingTree(join(folder, 'repository'));
  const commands = read('docs/how-to/install.md').match(/^npm install .*git\+URL/gm) ?? [];
  const [globally, inProject] = commands.map((command) => command.replace('git+URL', url));
  await shell(folder, `${globally} && prefix/bin/rollcall --version`, {
    npm_config_prefix: join(folder, 'prefix'),
  });
  const project = `mkdir project && cd project && echo {} >package.json && ${inProject}`;
  const again = 'echo allow-git=root >.npmrc && npm ci';
  const client = `node --eval 'require("rollcall/client").connect("http://127.0.0.1:1")'`;
  await shell(
    folder,
    `${project} && ${again} && node_modules/.bin/rollcall --version && ${client}`,
    await withLatestNpm(folder),
  );
}, 1_200_000);
