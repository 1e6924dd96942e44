/**
 * Sets up three servers and two client agents on 127.24.0.1 to 127.24.0.5, as
 * docs/how-to/set-up-a-cluster.md#try-a-cluster-on-one-machine says, and counts the commands:
 *
 *     npm run build && node dist/test/bench/secure-cluster.js
 *
 * Each host has its own directories and home. Only the printed commands pass from one to another.
 * Certificates last 30 s here, so that the run can also kill the first server and see all other hosts renew
 * theirs. The exit code is 1 above 12 commands.
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Program, temporaryFolder, until } from './support/program.ts';

const commandsMax = 12;
const program = fileURLToPath(new URL('../../agent/cli/main.js', import.meta.url));
const folder = temporaryFolder();
const hosts = ['server-1', 'server-2', 'server-3', 'web-1', 'web-2'].map((name, index) => {
  return { name, address: `127.24.0.${index + 1}`, home: join(folder, name) };
});
type Host = (typeof hosts)[number];
const [first, second] = hosts as [Host, Host];
const agents: Program[] = [];
let commands = 0;

async function rollcall({ address, home }: Host, ...args: string[]): Promise<string> {
  const env = { HOME: home, ROLLCALL_HTTP_ADDR: address };
  return (await promisify(execFile)(process.execPath, [program, ...args], { env })).stdout;
}

/** The two commands of a host. The flags are needed only because all hosts share this machine. */
async function setUp(host: Host, ...args: string[]): Promise<string> {
  const { name, address, home } = host;
  const flags = [
    '--config',
    `${home}/etc`,
    '--data-dir',
    `${home}/data`,
    '--node',
    name,
    '--bind',
    address,
    '--client',
    address,
  ];
  console.log(`${++commands}. ${name}: rollcall ${args.join(' ').replace(/(rollcall1-\w+-)\S+/, '$1…')}`);
  const output = await rollcall(host, ...args, ...flags);
  console.log(`${++commands}. ${name}: rollcall agent`);
  agents.push(
    new Program(process.execPath, [program, 'agent', '--config', `${home}/etc`, '--log-level', 'error']),
  );
  return output;
}

function waitFor(what: string, isTrue: () => Promise<boolean>): Promise<unknown> {
  return until(what, async () => (await isTrue()) || undefined, 90_000);
}

const startMs = performance.now();
const printed = await setUp(first, 'init', '--certificate-ttl', '30s');
const [serverToken, clientToken] = printed.match(/(?<=rollcall enroll )\S+/g) as [string, string];
for (const host of hosts.slice(1))
  await setUp(host, 'enroll', host.name.startsWith('server') ? serverToken : clientToken);
await waitFor(
  'three voters',
  async () => (await rollcall(first, 'operator', 'raft', 'list-peers')).match(/true/g)?.length === 3,
);
await waitFor('five nodes', async () => (await rollcall(first, 'problems')).includes('5 of 5 hosts alive'));
const seconds = ((performance.now() - startMs) / 1_000).toFixed(0);
console.log(
  `${commands} commands (at most ${commandsMax}), no copied file; three voters and five nodes after ${seconds} s`,
);

for (const host of hosts) {
  await rollcall(host, 'reload');
  await rollcall(host, 'doctor');
  const anonymous = await fetch(`http://${host.address}:8500/v1/agent/self`);
  if (anonymous.status !== 403) throw new Error(`${host.name} answers an anonymous request`);
}
console.log('reload and doctor succeed on every host, and anonymous requests are denied');

await agents[0]!.stop();
const certificateOf = ({ home }: Host) => readFileSync(`${home}/data/enrollment/cert.pem`, 'utf8');
const before = hosts.map(certificateOf);
await waitFor('renewals', async () => hosts.slice(1).every((host) => !before.includes(certificateOf(host))));
await waitFor('a leader', async () =>
  (await rollcall(second, 'join-token', 'create')).startsWith('rollcall1-'),
);
console.log(
  'without the first server, all other hosts have renewed their certificates, and tokens can be created',
);
await waitFor('its removal', async () =>
  (await rollcall(second, 'force-leave', first.name)).includes('revoked'),
);
if ((await rollcall(second, 'operator', 'raft', 'list-peers')).includes(first.address))
  throw new Error('it still votes');
console.log('force-leave has revoked its certificate and taken its vote');
process.exit(commands <= commandsMax ? 0 : 1);
