/**
 * Measures the time of short commands, from the start of the launcher script to its exit. The programs take
 * turns, so that a busy machine slows all of them alike. All ask the same server, which `rollcall init` has
 * set up on 127.21.0.1.
 *
 *     npm run build && node test/bench/commands/run.ts [options] [OTHER ...]
 *
 *     OTHER        a built checkout, or the folder of an installed package, to compare with
 *     --own PATH   measure this checkout or installed package instead of the checkout of the benchmark
 *     --runs 11    runs of each program for each row; their median is printed
 *     --rows TEXT  only the rows whose name contains the text
 *     --npm NODE   start the command of the npm package with this Node.js, instead of the launcher script
 *     --uid ID     run the commands as this user, who has no home directory
 *
 * Use the Node.js of the packages (agent/package/node.json).
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { Host } from '../../launcher/host.ts';
import { ownCheckout } from '../../launcher/service-flags.ts';
import { childrenCpuMs, machineLine, median } from '../support/figures.ts';
import { temporaryFolder, until } from '../support/program.ts';

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values, positionals } = parseArgs({
  options: { own: text(ownCheckout), runs: text('11'), rows: text(''), npm: text(''), uid: text('') },
  allowPositionals: true,
});
const address = '127.21.0.1';
const folder = temporaryFolder();
const node = values.npm || process.execPath;
const PATH = `${dirname(node)}:/usr/bin:/bin`;

/**
 * Returns the command `rollcall` of a checkout or package. For a checkout, it lays out the launcher as the
 * packages do.
 */
function commandOf(path: string): string {
  const root = resolve(path);
  if (values.npm)
    return join(root, JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).bin.rollcall);
  if (existsSync(join(root, 'bin/rollcall'))) return join(root, 'bin/rollcall');
  const layout = temporaryFolder(folder);
  chmodSync(layout, 0o755);
  mkdirSync(join(layout, 'bin'));
  cpSync(join(root, 'agent/package/rollcall'), join(layout, 'bin/rollcall'));
  symlinkSync(process.execPath, join(layout, 'bin/node'));
  symlinkSync(join(root, 'dist'), join(layout, 'dist'));
  symlinkSync(join(layout, 'bin/rollcall'), join(layout, 'rollcall'));
  return join(layout, 'rollcall');
}

const commands = [values.own, ...positionals].map(commandOf);
const env = { PATH, XDG_CONFIG_HOME: folder, HOME: '/nonexistent' };
const rollcall = (...args: string[]) =>
  execFileSync(commands[0]!, args, { cwd: folder, env, encoding: 'utf8', stdio: 'pipe' });

const place = ['--config', 'etc', '--data-dir', 'data', '--bind', address, '--client', address];
rollcall('init', '--node', 'server-1', ...place);
rollcall('tls', 'ca', 'create');
rollcall('tls', 'cert', 'create', '--server', '--additional-ipaddress', address);
const caFile = join(folder, 'rollcall-agent-ca.pem');
const certificate = join(folder, 'dc1-server-rollcall-0');
const settings = {
  ports: { https: 8501 },
  tls: { https: { cert_file: `${certificate}.pem`, key_file: `${certificate}-key.pem` } },
  checks: Array.from({ length: 10 }, (_, at) => ({
    name: `job-${at}`,
    ttl: '1h',
    status: at === 0 ? 'critical' : 'passing',
  })),
};
const host = new Host('server-1', folder, { output: 'show' });
host.configure({ ...settings, log_level: 'error' });
const server = host.start();
await until('the problem of the first check', async () => {
  return rollcall('problems', '--http-addr', address).includes('job-0') || undefined;
});
if (values.uid) execFileSync('chown', ['-R', values.uid, folder]);

const tokenFile = join(folder, 'etc/operator.token');
const [http, https] = [`http://${address}:8500`, `https://${address}:8501`];
const connections = {
  token: ['--http-addr', http, '--token-file', tokenFile],
  enrolled: ['--http-addr', http],
  'token and TLS': ['--http-addr', https, '--token-file', tokenFile, '--ca-file', caFile],
};

function run([program, ...args]: readonly string[]): { ms: number; cpuMs: number } {
  const [startMs, startCpuMs] = [performance.now(), childrenCpuMs(process.pid)];
  const user = values.uid ? { uid: Number(values.uid), gid: Number(values.uid) } : {};
  const { status, stderr, error } = spawnSync(program!, args, { env, ...user });
  if (status !== 0) throw new Error(`${program} ${args.join(' ')} failed: ${error ?? stderr}`);
  return { ms: performance.now() - startMs, cpuMs: childrenCpuMs(process.pid) - startCpuMs };
}

console.log(`${machineLine()}; each ratio is for the time, and in parentheses for the CPU time`);
const token = readFileSync(tokenFile, 'utf8').trim();
for (const [connection, options] of Object.entries(connections)) {
  const isTls = options.includes(https);
  const bare = [node, join(ownCheckout, 'test/bench/commands/bare.cjs')];
  bare.push(`${isTls ? https : http}/v1/agent/members`, token, isTls ? caFile : '');
  for (const name of ['members', 'problems', 'checks']) {
    const row = `${name}, ${connection}`;
    if (!row.includes(values.rows)) continue;
    const programs = [...commands.map((command) => [command, name, ...options]), bare];
    programs.forEach(run);
    const rounds = Array.from({ length: Number(values.runs) }, () => programs.map(run));
    const [own, ...others] = programs.map((_, at) => ({
      ms: median(rounds.map((round) => round[at]!.ms)),
      cpuMs: rounds.reduce((sum, round) => sum + round[at]!.cpuMs, 0) / rounds.length,
    }));
    const compared = others.map(
      ({ ms, cpuMs }, at) =>
        `${(own!.ms / ms).toFixed(2)}× (${(own!.cpuMs / cpuMs).toFixed(2)}×) ${positionals[at] ?? 'bare Node.js'}, ${ms.toFixed(0)} ms`,
    );
    console.log(`${row}: ${own!.ms.toFixed(0)} ms (${own!.cpuMs.toFixed(0)} ms); ${compared.join('; ')}`);
  }
}
await server.kill();
