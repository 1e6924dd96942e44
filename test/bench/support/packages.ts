/** Runs rollcall as the packages do: with their Node.js, their launcher and their default checks. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Host, portsFrom } from '../../launcher/host.ts';
import { ownCheckout } from '../../launcher/service-flags.ts';
import { temporaryFolder, until } from './program.ts';

/** Returns the `/usr/lib/rollcall` of the previous release. The first call in a clone builds it, and needs the network. */
export function extractPreviousRelease(): string {
  const script = join(ownCheckout, 'test/hosts/previous-release');
  const packages = execFileSync(script, { stdio: ['ignore', 'pipe', 'inherit'], encoding: 'utf8' }).trim();
  const deb = readdirSync(packages).find((name) => name.endsWith('.deb'))!;
  const root = temporaryFolder();
  execFileSync('dpkg', ['--extract', join(packages, deb), root]);
  return join(root, 'usr/lib/rollcall');
}

export interface Installed {
  readonly launcher: string;
  readonly defaultChecks: string;
}

/**
 * `name` is `previous`, `rollcall` for this checkout, or the path of another built checkout. A checkout gets the
 * Node.js that runs the benchmark. `edit` changes the text of the launcher.
 */
export function install(name: string, previous: string, edit = (script: string) => script): Installed {
  const checkout = name === 'previous' ? previous : name === 'rollcall' ? ownCheckout : resolve(name);
  const [bin, etc] = name === 'previous' ? ['bin', 'etc'] : ['agent/package', 'agent/package/etc'];
  const home = temporaryFolder();
  const launcher = join(home, 'bin/rollcall');
  mkdirSync(join(home, 'bin'));
  writeFileSync(launcher, edit(readFileSync(join(checkout, bin, 'rollcall'), 'utf8')), { mode: 0o755 });
  symlinkSync(name === 'previous' ? join(previous, 'bin/node') : process.execPath, join(home, 'bin/node'));
  symlinkSync(join(checkout, 'dist'), join(home, 'dist'));
  return { launcher, defaultChecks: join(checkout, etc, 'checks.yaml') };
}

/** Starts one server with `agent --init` on four ports from `port`. `args` are further options. */
export async function startSingleServer(launcher: string, port: number, args: readonly string[] = []) {
  const home = temporaryFolder();
  const runtime = join(temporaryFolder('/dev/shm'), 'rollcall');
  mkdirSync(runtime);
  const env = { RUNTIME_DIRECTORY: runtime };
  const host = new Host('bench', home, {
    bind: '127.0.0.1',
    ports: portsFrom(port),
    command: [launcher],
    env,
    output: 'show',
  });
  const program = host.start([
    '--init',
    ...host.networkFlags,
    '--log-level',
    'error',
    '--data-dir',
    `${home}/data`,
    ...args,
  ]);
  const token = () => host.read('data/operator.token');
  const get = async (path: string): Promise<unknown> =>
    (await host.request(`/v1/${path}`, { headers: { 'X-Consul-Token': token() } })).json();
  await until('a leader', async () => (await get('status/leader')) || undefined);
  return {
    program,
    checksIn: (status: string) => get(`health/state/${status}`) as Promise<Array<Record<string, string>>>,
    apply(targets: readonly unknown[]) {
      writeFileSync(join(home, 'targets.json'), JSON.stringify({ targets }));
      execFileSync(launcher, ['apply', join(home, 'targets.json')], {
        env: { ...process.env, ...host.commandEnv, CONSUL_HTTP_TOKEN: token() },
      });
    },
  };
}
