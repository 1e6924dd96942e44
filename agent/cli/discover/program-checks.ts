/**
 * Proposes the checks of databases, mail servers and sshd. Each check needs an answer of the program, because
 * the kernel accepts connections for a frozen program too. None needs a password.
 */
import { dirname } from 'node:path';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { StarttlsProtocol } from '../../../proto/schema/definitions.ts';
import { proposeCertificates, type Served } from './certificates.ts';
import { findScript } from './existing-checks.ts';
import { type Discovery, firstPassing } from './proposals.ts';
import { addressesOf, portsOf, type Server } from './servers.ts';

export interface Program {
  readonly name: string;
  matches(server: Server): boolean;
  /** Returns the command lines to try. `targets` has the TCP addresses, as a host and a port. */
  scripts(targets: readonly (readonly [string, string])[], unixSockets: readonly string[]): string[][];
  /** Matches an argument of each script that checks this program, also of one that a person has written. */
  readonly clients: RegExp;
  readonly defaultPort: number;
  /** The ways to get its certificate. `undefined` is TLS from the start. */
  readonly tls?: readonly (StarttlsProtocol | undefined)[];
  /** Whether the check of the certificate is enough. A mail server logs each connection. */
  readonly prefersTls?: boolean;
  readonly interval?: string;
  readonly comments?: readonly string[];
}

const named = (pattern: RegExp) => (server: Server) => pattern.test(server.name);
const tlsPorts = [465, 993, 995];
const queryAdvice = (args: string) => [
  'This check also passes when all connections are taken. A query finds that, but needs a user:',
  `  args: [${args}]`,
];

/** Returns scripts that send a line and expect an answer. They get the address as arguments, not as code. */
function dialog(name: string, steps: string): Program['scripts'] {
  const script = `while getopts h:p: o; do declare "$o=$OPTARG"; done; exec 3<>"/dev/tcp/$h/$p" && ${steps}`;
  return (targets) => targets.map(([host, port]) => ['bash', '-c', script, name, '-h', host, '-p', port]);
}

const programs: readonly Program[] = [
  {
    name: 'PostgreSQL',
    matches: named(/^(postgres|postmaster)$/),
    scripts: (targets, sockets) =>
      [...targets, ...sockets.map((path) => [dirname(path), path.split('.').at(-1)!] as const)].map(
        ([host, port]) => ['pg_isready', '-h', host, '-p', port, '-t', '9'],
      ),
    clients: /^(pg_isready|psql|check_pgsql)$/,
    defaultPort: 5432,
    tls: ['postgres'],
    comments: queryAdvice('psql, -XAtw, "postgresql://USER@127.0.0.1/DATABASE", -c, select 1'),
  },
  {
    name: 'MariaDB or MySQL',
    matches: named(/^(mariadbd|mysqld)$/),
    // Never over TCP, where connections without a login count toward a block of the host.
    scripts: (_, sockets) =>
      sockets
        .filter((path) => !path.includes('mysqlx'))
        .flatMap((path) =>
          ['mariadb-admin', 'mysqladmin'].map((client) => [
            client,
            '--no-defaults',
            `--socket=${path}`,
            'ping',
          ]),
        ),
    clients: /^(mariadb|mariadb-admin|mysql|mysqladmin|check_mysql)$/,
    defaultPort: 3306,
    comments: [
      '"Access denied" in the output is an answer of the server, and passes.',
      ...queryAdvice('mariadb, -h, 127.0.0.1, -u, USER, -Ne, select 1'),
    ],
  },
  ...['Redis', 'Valkey'].map(
    (name): Program => ({
      name,
      matches: named(new RegExp(`^${name}-(server|sentinel)$`, 'i')),
      // Without `-e`, the answer that a password is needed passes too.
      scripts: (targets, sockets) =>
        [
          ...targets.map(([host, port]) => ['-h', host, '-p', port]),
          ...sockets.map((path) => ['-s', path]),
        ].flatMap((address) =>
          [['-e'], []].map((strict) => [`${name.toLowerCase()}-cli`, ...strict, ...address, 'ping']),
        ),
      clients: /^(redis|valkey)-cli$/,
      defaultPort: 6379,
    }),
  ),
  {
    name: 'memcached',
    matches: named(/^memcached$/),
    scripts: dialog('memcached', String.raw`printf 'version\r\n' >&3 && head -n 1 <&3 | grep ^VERSION`),
    clients: /^memcached$/,
    defaultPort: 11_211,
  },
  {
    name: 'Postfix',
    matches: ({ executable }) => /\/postfix\/(sbin\/)?master$/.test(executable),
    scripts: dialog('smtp', String.raw`grep -m 1 '^... ' <&3 | grep ^220 && printf 'QUIT\r\n' >&3`),
    clients: /^(check_)?smtp$/,
    defaultPort: 25,
    tls: ['smtp', undefined],
    prefersTls: true,
    interval: '10m',
  },
  {
    name: 'Dovecot',
    matches: named(/^dovecot$/),
    scripts: dialog('mailbox', `head -n 1 <&3 | grep -E '^([*] OK|[+]OK|220)'`),
    clients: /^(mailbox|check_imap)$/,
    defaultPort: 143,
    tls: ['imap', 'pop3', undefined],
    prefersTls: true,
    interval: '10m',
  },
  {
    name: 'sshd',
    // The title of a session is `sshd: USER`, and its ports are forwarded to other programs.
    matches: ({ name, commandLine }) =>
      /^sshd?\.socket$/.test(name) || (name === 'sshd' && /\[listener\]|^\S*sshd( |$)/.test(commandLine)),
    scripts: (targets) =>
      targets.flatMap(([host, port]) =>
        ['ed25519', 'ecdsa', 'rsa'].map((type) => [
          'ssh-keyscan',
          '-T',
          '9',
          '-t',
          type,
          '-p',
          port,
          '--',
          host,
        ]),
      ),
    clients: /^(ssh-keyscan|check_ssh)$/,
    defaultPort: 22,
    interval: '5m',
  },
];

/** Returns undefined if rollcall does not know how to ask the program. */
export function knownProgram(server: Server): Program | undefined {
  return programs.find((program) => program.matches(server));
}

export async function proposeProgramChecks(discovery: Discovery, program: Program, server: Server) {
  const served = await certificatesOf(discovery, program, server);
  if (program.prefersTls && (await proposeCertificates(discovery, program.name, served))) return;
  const parent = await proposeScript(discovery, program, server);
  if (!program.prefersTls) await proposeCertificates(discovery, program.name, served, parent);
}

/** Returns the id of the script that checks the program, if there is one. */
async function proposeScript(discovery: Discovery, program: Program, server: Server) {
  const { probes, existing, allowsScripts, file } = discovery;
  const { name, interval, comments } = program;
  const addresses = portsOf(server).flatMap((port) => addressesOf(server, port));
  const check = findScript(existing, program, addresses, server.unixSockets);
  if (check !== undefined) return file.covered(name, check);
  if (!allowsScripts)
    return void file.note('Its check is a script, but enable_local_script_checks is false.');
  const targets = addresses.map(({ host, port }) => [host, String(port)] as const);
  const candidates = program
    .scripts(targets, server.isInContainer ? [] : server.unixSockets)
    .map((args) => ({ args, warning_exit_codes: [], timeout: '10s' }));
  const { keys, firstFailure } = await firstPassing(probes, candidates);
  if (keys !== undefined) return file.add({ name, keys, interval, comments });
  file.note(`No check has passed: ${firstFailure || 'it has no socket at which it can be asked safely.'}`);
  return undefined;
}

async function certificatesOf(
  { probes }: Discovery,
  { tls = [] }: Program,
  server: Server,
): Promise<Served[]> {
  const at = async (target: Endpoint): Promise<Served[]> => {
    for (const starttls of tlsPorts.includes(target.port) && tls.length > 1 ? [undefined] : tls) {
      const certificate = await probes.certificate(target, '', starttls);
      // The names let the check verify the certificate.
      if (certificate)
        return [...certificate.names, ''].map((name) => ({ certificate, target, name, starttls }));
    }
    return [];
  };
  const atPort = async (port: number) => {
    let served: Served[] = [];
    for (const target of addressesOf(server, port)) if (served.length === 0) served = await at(target);
    return served;
  };
  return (await Promise.all(portsOf(server).map(atPort))).flat();
}
