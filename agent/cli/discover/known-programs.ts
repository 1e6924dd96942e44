/**
 * The databases, mail servers and other programs that `rollcall discover` knows how to ask. Each check needs
 * an answer of the program, because the kernel accepts connections for a frozen program too. None logs
 * in. Each script prints "NAME answers" or the cause of its failure, because that becomes the text of a message.
 */
import type { StarttlsProtocol } from '../../../proto/schema/definitions.ts';
import type { Server } from './servers.ts';

export interface Script {
  /** A command line to try at each TCP address, for `HOST` and `PORT`, or at each Unix `SOCKET`. */
  readonly args: string[];
  /** A command line that must pass at the same address first. */
  readonly onlyIf?: string[];
  /** Whether the script may be tried at this Unix socket. Default: at each. */
  readonly suits?: (socket: string, server: Server) => boolean;
  /** Default: `20s`. */
  readonly interval?: string;
  readonly comments?: readonly string[];
}

export interface Program {
  readonly name: string;
  /** Matches the name of the process, followed by a space and its command line. */
  readonly process: RegExp;
  /** The keys of a `tcp` check, which is tried before the scripts. */
  readonly dialogue?: { readonly send?: string; readonly expect: string };
  /** The interval of that check, which is long if the program logs each connection. Default: `20s`. */
  readonly interval?: string;
  /** The first that passes is proposed. */
  readonly scripts: readonly Script[];
  /** Matches the program of each script that checks this program, also of one that a person has written. */
  readonly clients: RegExp;
  readonly defaultPort: number;
  /** The ways to get its certificate. `undefined` is TLS from the start. */
  readonly tls?: readonly (StarttlsProtocol | undefined)[];
}

const noAnswer = 'the connection was refused, or closed without an answer';
const address = '-h HOST -p PORT';

/**
 * Returns a script that runs `line`, and passes if `test` holds for its `$out` and its exit `$code`. It
 * gets the words of `line` as `$0` and as arguments, not as code.
 */
function bash(name: string, line: string, test: string): string[] {
  const passes = `[[ ${test} ]] && echo '${name} answers' && exit`;
  const fails = `[[ $out ]] || out='${noAnswer}'; echo "$out"; exit $((code ? code : 2))`;
  return ['bash', '-c', `out=$({ "$0" "$@"; } 2>&1); code=$?; ${passes}; ${fails}`, ...line.split(' ')];
}

/** Returns a script that talks to the program at a Unix socket, which bash cannot open. MySQL's refusals have a header of 7 bytes. */
function socketDialog(name: string, answer: string, request = ''): string[] {
  const code = [
    String.raw`use IO::Socket; $s = IO::Socket::UNIX->new($p = pop) or die "cannot connect to $p: $!\n"`,
    `${request && `print $s ${request}; `}sysread $s, $_, 200`,
    String.raw`/^${answer}/s or die substr($_, 7) || '${noAnswer}', "\n"; print "${name} answers\n"`,
  ];
  return ['perl', '-e', code.join('; '), name.toLowerCase(), '--socket', 'SOCKET'];
}

const queryAdvice = 'It can pass when all connections are taken. A query finds that, but needs a user:';
const ofPostgres = [queryAdvice, 'args: [psql, -XAtw, "postgresql://USER@127.0.0.1/DATABASE", -c, select 1]'];
const pgIsReady = bash('PostgreSQL', `pg_isready ${address} -t 9`, '$code = 0');
const pgAsksForPassword = bash('PostgreSQL', `psql ${address} -Xwc ;`, '$out =~ fe_sendauth');
const ofMysql = (client: string) => `args: [${client}, -h, 127.0.0.1, -u, USER, -Ne, select 1]`;

/** Never over TCP, where connections without a login count toward a block of the host. */
const mysqlGreeting = (name: string, comment: string): Script => ({
  args: socketDialog(name, String.raw`....\x0a`),
  // `connection_control` holds each such connection a second longer than the last, until none is left.
  suits: (socket, { delaysLogins }) => !socket.includes('mysqlx') && !delaysLogins,
  interval: '1m',
  comments: [comment, queryAdvice, ofMysql(name.toLowerCase())],
});
const mysqlClients = /^(mariadb|mariadb-admin|mysql|mysqladmin|check_mysql)$/;

const programs: readonly Program[] = [
  {
    name: 'PostgreSQL',
    process: /^(postgres|postmaster) /,
    scripts: [
      // `pg_isready` is a failed login in the log, unless the server asks it for a password.
      { args: pgIsReady, onlyIf: pgAsksForPassword, comments: ofPostgres },
      {
        // This asks for TLS, which the server always declines at a Unix socket.
        args: socketDialog('PostgreSQL', 'N', 'pack "NN", 8, 80877103'),
        comments: ['It also passes while the server starts, recovers or shuts down.', ...ofPostgres],
      },
      { args: pgIsReady, comments: ofPostgres },
    ],
    clients: /^(pg_isready|psql|check_pgsql|postgresql)$/,
    defaultPort: 5432,
    tls: ['postgres'],
  },
  {
    name: 'MariaDB',
    process: /^mariadbd /,
    scripts: [mysqlGreeting('MariaDB', 'Each run logs "Aborted connection", unless log_warnings is 1.')],
    clients: mysqlClients,
    defaultPort: 3306,
  },
  {
    name: 'MySQL',
    process: /^mysqld /,
    scripts: [
      // Only the greeting of the X protocol does not count as a failed login.
      {
        args: socketDialog('MySQL', String.raw`....\x0b`),
        suits: (socket) => socket.includes('mysqlx'),
        comments: [queryAdvice, ofMysql('mysql')],
      },
      mysqlGreeting('MySQL', 'If you install connection_control, this takes all connections in time.'),
    ],
    clients: mysqlClients,
    defaultPort: 3306,
  },
  ...['Redis', 'Valkey'].map((name) => ({
    name,
    process: new RegExp(`^${name.toLowerCase()}-(server|sentinel) `),
    dialogue: { send: 'PING\r\n', expect: '^.(PONG|NOAUTH|NOPERM)' },
    scripts: [...new Set([name.toLowerCase(), 'redis', 'valkey'])].map((client) => ({
      args: bash(name, `${client}-cli -s SOCKET ping`, '$out =~ PONG|NOAUTH|NOPERM'),
      comments: ['The request for a password counts as an answer.'],
    })),
    clients: /^(redis|valkey)-cli$/,
    defaultPort: 6379,
  })),
  {
    name: 'memcached',
    process: /^memcached /,
    dialogue: { send: 'version\r\n', expect: '^VERSION' },
    scripts: [],
    clients: /^memcached$/,
    defaultPort: 11_211,
  },
  {
    name: 'Exim',
    process: /^exim4? /,
    dialogue: { expect: '^220' },
    scripts: [],
    clients: /^(check_)?smtp$/,
    defaultPort: 25,
  },
  {
    name: 'Postfix',
    process: /^master \S*\/postfix\//,
    // With the space, the check waits for the last line of the greeting, after which it may say QUIT.
    dialogue: { expect: '^220 ' },
    interval: '2m',
    scripts: [],
    clients: /^(check_)?smtp$/,
    defaultPort: 25,
    tls: ['smtp', undefined],
  },
  {
    name: 'Dovecot',
    process: /^dovecot /,
    dialogue: { expect: '^([*] OK|[+]OK|220 )' },
    interval: '2m',
    scripts: [],
    clients: /^(mailbox|check_imap)$/,
    defaultPort: 143,
    tls: ['imap', 'pop3', undefined],
  },
  {
    name: 'sshd',
    // The title of a session is `sshd: USER`, and its ports are forwarded to other programs.
    process: /^sshd?\.socket |^sshd (.*\[listener\]|\S*sshd( |$))/,
    // Without a greeting of the client, sshd logs an error.
    dialogue: { send: 'SSH-2.0-rollcall\r\n', expect: '^SSH-' },
    interval: '5m',
    scripts: [],
    clients: /^(ssh-keyscan|check_ssh)$/,
    defaultPort: 22,
  },
];

export function knownProgram({ name, commandLine }: Server): Program | undefined {
  return programs.find(({ process }) => process.test(`${name} ${commandLine}`));
}
