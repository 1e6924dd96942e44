/**
 * Installs rollcall from a git URL as the README says, and follows the README. It needs the npm registry. Each
 * installation builds rollcall, so `packages/npm.release.test.ts` has the other ways to install.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { read } from '../../docs/documents.ts';
import { Walkthrough } from '../../docs/walkthrough.ts';
import { serve } from '../../http/serve.ts';
import { freePorts, until } from '../agents.ts';
import {
  commitWorkingTree,
  expectWorkingServer,
  type Installation,
  npmInstallation,
  shell,
  withLatestNpm,
} from '../packages/installation.ts';

let folder = '';
let url = '';

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'rollcall-npm-git-'));
  url = await commitWorkingTree(join(folder, 'repository'));
});

afterAll(() => rm(folder, { recursive: true, force: true }));

function readmeCommand(pattern: RegExp): string {
  const [command = ''] = read('README.md').match(pattern) ?? [];
  expect(command).toContain('git+URL');
  return command.replace('git+URL', url);
}

/** Accepts messages as Slack does. Also stands in for the website of the README. */
const startSlack = () => serve(() => ({ body: 'ok' }));

async function followReadme(installation: Installation): Promise<void> {
  const slack = await startSlack();
  const replacements = { 'https://example.com': slack.url, 'https://hooks.slack.com': slack.url };
  const user = new Walkthrough(
    await mkdtemp(join(folder, 'user-')),
    await freePorts(),
    replacements,
    installation,
  );
  onTestFinished(() => user.stop());
  await user.follow('README.md');
  await until('the failure is notified', () =>
    slack.bodies().some((body) => body.includes('jobs are waiting')),
  );
}

test('a global installation with the latest npm leads to a ticket and a notification, and runs a server', async () => {
  const prefix = join(folder, 'prefix');
  await shell(folder, readmeCommand(/^npm install --global .*/m), {
    ...(await withLatestNpm(folder)),
    npm_config_prefix: prefix,
  });
  await Promise.all([
    followReadme(npmInstallation(prefix)),
    expectWorkingServer(npmInstallation(prefix), folder),
  ]);
});
