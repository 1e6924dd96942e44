/**
 * The databases, mail servers and other programs that `rollcall discover` knows how to ask. Each script needs
 * an answer of the program, because the kernel accepts connections for a frozen program too. None needs a
 * password.
 */
import type { StarttlsProtocol } from '../../../proto/schema/definitions.ts';
import type { Server } from './servers.ts';

export interface Program {
  readonly name: string;
  /** Matches the name of the process, followed by a space and its command line. */
  readonly process: RegExp;
  /** Command lines to try at each TCP address, with `HOST` and `PORT` for that address. */
  readonly atPort?: readonly string[][];
  /** Command lines to try at each Unix socket, with `SOCKET`, its `DIR`, and the `PORT` in its name. */
  readonly atSocket?: readonly string[][];
  /** Matches the program of each script that checks this program, also of one that a person has written. */
  readonly clients: RegExp;
  readonly defaultPort: number;
  /** The ways to get its certificate. `undefined` is TLS from the start. */
  readonly tls?: readonly (StarttlsProtocol | undefined)[];
  /** Whether the check of the certificate is enough. A mail server logs each connection. */
  readonly prefersTls?: boolean;
  readonly interval?: string;
  readonly comments?: readonly string[];
}

/** Returns a command line for each of the `choices`, which take the place of `?`. */
function commands(line: string, choices = ['']): string[][] {
  return choices.map((choice) => line.replace('?', choice).split(' '));
}

/**
 * Returns a script that talks to the program on descriptor 3. It gets the address as arguments, not as code.
 */
function dialog(name: string, steps: string): string[][] {
  return [['bash', '-c', `exec 3<>"/dev/tcp/$2/$4" && ${steps}`, name, '-h', 'HOST', '-p', 'PORT']];
}

const queryAdvice = 'It also passes when all connections are taken. A query finds that, but needs a user:';
const redisClients = ['redis-cli -e', 'redis-cli', 'valkey-cli -e', 'valkey-cli'];

const programs: readonly Program[] = [
  {
    name: 'PostgreSQL',
    process: /^(postgres|postmaster) /,
    atPort: commands('pg_isready -h HOST -p PORT -t 9'),
    atSocket: commands('pg_isready -h DIR -p PORT -t 9'),
    clients: /^(pg_isready|psql|check_pgsql)$/,
    defaultPort: 5432,
    tls: ['postgres'],
    comments: [queryAdvice, 'args: [psql, -XAtw, "postgresql://USER@127.0.0.1/DATABASE", -c, select 1]'],
  },
  ...Object.entries({ MariaDB: /^mariadbd /, MySQL: /^mysqld / }).map(([name, process]) => ({
    name,
    process,
    // Never over TCP, where connections without a login count toward a block of the host.
    atSocket: commands('? --no-defaults --no-beep --socket SOCKET ping', ['mariadb-admin', 'mysqladmin']),
    clients: /^(mariadb|mariadb-admin|mysql|mysqladmin|check_mysql)$/,
    defaultPort: 3306,
    comments: [
      'This check passes on "Access denied", which is an answer of the server.',
      queryAdvice,
      `args: [${name.toLowerCase()}, -h, 127.0.0.1, -u, USER, -Ne, select 1]`,
    ],
  })),
  {
    name: 'Redis',
    process: /^(redis|valkey)-(server|sentinel) /,
    atPort: commands('? -h HOST -p PORT ping', redisClients),
    atSocket: commands('? -s SOCKET ping', redisClients),
    clients: /^(redis|valkey)-cli$/,
    defaultPort: 6379,
    comments: ['Without -e, each answer passes, such as the request for a password.'],
  },
  {
    name: 'memcached',
    process: /^memcached /,
    atPort: dialog('memcached', String.raw`printf 'version\r\n' >&3 && head -n 1 <&3 | grep ^VERSION`),
    clients: /^memcached$/,
    defaultPort: 11_211,
  },
  {
    name: 'Postfix',
    process: /^master \S*\/postfix\//,
    atPort: dialog('smtp', String.raw`grep -m 1 '^... ' <&3 | grep ^220 && printf 'QUIT\r\n' >&3`),
    clients: /^(check_)?smtp$/,
    defaultPort: 25,
    tls: ['smtp', undefined],
    prefersTls: true,
    interval: '10m',
  },
  {
    name: 'Dovecot',
    process: /^dovecot /,
    atPort: dialog('mailbox', `head -n 1 <&3 | grep -E '^([*] OK|[+]OK|220)'`),
    clients: /^(mailbox|check_imap)$/,
    defaultPort: 143,
    tls: ['imap', 'pop3', undefined],
    prefersTls: true,
    interval: '10m',
  },
  {
    name: 'sshd',
    // The title of a session is `sshd: USER`, and its ports are forwarded to other programs.
    process: /^sshd?\.socket |^sshd (.*\[listener\]|\S*sshd( |$))/,
    // ssh-keyscan prints nothing at its own timeout, so that of the check comes first.
    atPort: commands('ssh-keyscan -T 20 -t ? -p PORT -- HOST', ['ed25519', 'ecdsa', 'rsa']),
    clients: /^(ssh-keyscan|check_ssh)$/,
    defaultPort: 22,
    interval: '5m',
  },
];

export function knownProgram({ name, commandLine }: Server): Program | undefined {
  return programs.find(({ process }) => process.test(`${name} ${commandLine}`));
}
