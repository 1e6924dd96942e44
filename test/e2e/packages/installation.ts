/** What the tests of the packages share: running commands, and trying an installed rollcall. */
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { execa } from 'execa';
import { expect } from 'vitest';
import { freePorts, until } from '../agents.ts';

export const repository = fileURLToPath(new URL('../../..', import.meta.url));

export const manifest: { version: string; dependencies: Record<string, string> } = JSON.parse(
  readFileSync(join(repository, 'package.json'), 'utf8'),
);

/**
 * Runs a line of bash in `folder` and returns its standard output. Rejects with all output if the line fails.
 */
export async function shell(folder: string, line: string, env: Record<string, string> = {}): Promise<string> {
  const { stdout } = await execa('bash', ['-eo', 'pipefail', '-c', line], { cwd: folder, env });
  return stdout;
}

/**
 * Copies the files that Git does not ignore into a new folder, so that a test also sees changes that are not
 * committed.
 */
export async function copyWorkingTree(target: string): Promise<void> {
  await mkdir(target);
  await shell(
    repository,
    'git ls-files -z -co --exclude-standard | tar -c --null -T - --ignore-failed-read | tar -x -C "$TARGET"',
    { TARGET: target },
  );
}

/** Makes a new repository whose only commit is the working tree, and returns its URL for npm. */
export async function commitWorkingTree(target: string): Promise<string> {
  await copyWorkingTree(target);
  await shell(
    target,
    'git init && git add --all && git -c user.name=test -c user.email=test@example.com commit --no-gpg-sign -m test',
  );
  return `git+${pathToFileURL(target)}`;
}

/**
 * Installs the latest release of npm in `folder`, and returns the variable with which `shell` uses it. It has
 * stricter defaults than the npm that comes with Node.js.
 */
export async function withLatestNpm(folder: string): Promise<{ PATH: string }> {
  await shell(folder, 'npm install --no-audit --prefix latest-npm npm@latest');
  return { PATH: `${join(folder, 'latest-npm/node_modules/.bin')}:${process.env.PATH}` };
}

/** Files that earlier builds could have left in a clone. */
const staleFiles = [
  'dist/agent/stale.js',
  'dist/agent/chunks/stale.js',
  'dist/proto/stale.js',
  'dist/share/man/man1/stale.1',
  'dist/package/rollcall_0.0.1_amd64.deb',
];

export async function addStaleFiles(clone: string): Promise<void> {
  for (const path of staleFiles) {
    await mkdir(dirname(join(clone, path)), { recursive: true });
    await writeFile(join(clone, path), 'stale');
  }
}

export interface Installation {
  /** The path of the command `rollcall`. */
  readonly command: string;
  /** The folder that has the installed `package.json`. */
  readonly root: string;
  /** The Node.js that the command uses. */
  readonly node: string;
}

/** The installation that `npm install --global --prefix PREFIX` makes. */
export function npmInstallation(prefix: string): Installation {
  return {
    command: join(prefix, 'bin/rollcall'),
    root: join(prefix, 'lib/node_modules/rollcall'),
    node: process.execPath,
  };
}

/**
 * Fails unless the installed `package.json` in `root` lists exactly the man pages there. npm installs only
 * those that are listed.
 */
export function expectManPages(root: string): void {
  const pages = readdirSync(join(root, 'dist/share/man/man1')).sort();
  expect(pages).toContain('rollcall-members.1');
  const { man } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  expect(man).toEqual(pages.map((name) => `dist/share/man/man1/${name}`));
}

/**
 * Imports the parts of the program that are loaded on first use, so that a library missing from the package
 * shows.
 */
const importAllChunks = `
  import { readdirSync } from 'node:fs';
  for (const file of readdirSync('dist/agent/chunks')) await import('./dist/agent/chunks/' + file);`;

/** Prints the node of the first event. */
const readFirstEvent = `
  import { connect } from 'rollcall/client';
  const client = connect(process.env.AGENT_URL, { headers: { 'X-Consul-Token': process.env.AGENT_TOKEN } });
  for await (const record of client.events({ after: 0 })) {
    console.log(record.Node);
    break;
  }`;

/**
 * Sets up a cluster of one server with the installed program, and uses its command line, its web page and
 * `rollcall/client`. The files of the server go into a new folder below `parent`. Returns the names of the
 * files that `init` wrote as configuration.
 */
export async function expectWorkingServer(
  { command, root, node }: Installation,
  parent: string,
): Promise<string[]> {
  // docs/how-to/test-checks.md names these files.
  expect(readdirSync(join(root, 'examples'))).toEqual(
    expect.arrayContaining(['apply.schema.json', 'config.schema.json']),
  );
  const folder = await mkdtemp(join(parent, 'server-'));
  const ports = await freePorts();
  const url = `http://127.0.0.1:${ports.http}`;
  // `init` leaves a link to the tokens below XDG_CONFIG_HOME, through which later commands find them.
  const inFolder = execa({ cwd: folder, env: { XDG_CONFIG_HOME: folder } });
  await inFolder`${command} init --config etc --data-dir data --node packaged --bind 127.0.0.1
    --http-port ${ports.http} --dns-port ${ports.dns} --serf-port ${ports.serf} --server-port ${ports.server}`;

  const agent = inFolder({ reject: false, all: true })`${command} agent --config etc`;
  try {
    const token = (await readFile(join(folder, 'etc/operator.token'), 'utf8')).trim();
    await until('the server accepts its token', async () => {
      if (agent.nodeChildProcess.exitCode !== null)
        throw new Error(`the agent has exited:\n${(await agent).all}`);
      const headers = { 'X-Consul-Token': token };
      const response = await fetch(`${url}/v1/acl/token/self`, { headers }).catch(() => undefined);
      return response?.ok;
    });
    expect((await inFolder`${command} members --http-addr ${url}`).stdout).toMatch(/packaged.*alive/);

    const runModule = execa({ cwd: root, env: { AGENT_URL: url, AGENT_TOKEN: token }, timeout: 120_000 });
    expect((await runModule`${node} --input-type=module --eval ${readFirstEvent}`).stdout).toBe('packaged');
    await runModule`${node} --input-type=module --eval ${importAllChunks}`;

    const page = await (await fetch(`${url}/ui/`)).text();
    const assets = page.match(/assets\/[\w.-]+/g) ?? [];
    expect(assets).toContainEqual(expect.stringMatching(/\.js$/));
    for (const asset of assets) expect((await fetch(`${url}/ui/${asset}`)).status, asset).toBe(200);
  } finally {
    agent.kill('SIGKILL');
    await agent;
  }
  return readdir(join(folder, 'etc'));
}
