/**
 * Certificate checks with STARTTLS against real servers. Each listens on loopback, with its files in a
 * temporary folder.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, copyFileSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { hostLookup } from '../../checks/host/dns/lookup.ts';
import { hostDialer } from '../../checks/host/network/dialer.ts';
import { tlsCheck } from '../../checks/types/tls.ts';
import type { SpecOf } from '../../proto/schema/definitions.ts';
import { define } from '../checks/fakes.ts';
import { tlsFile } from '../checks/host/servers.ts';
import { context } from '../checks/real-host.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { freePort } from '../ports.ts';

/** None of the servers runs as root. */
const isRoot = userInfo().uid === 0;
const { uid, gid } = isRoot ? { uid: 65534, gid: 65534 } : userInfo();

interface Server {
  readonly program: string;
  readonly protocol: string;
  /** The text of `server.conf`, and the arguments. */
  prepare(folder: string, port: number): readonly [configuration: string, args: string[]];
}

function dovecot(protocol: string): Server {
  const name = (option: string) => execFileSync('id', [option], { uid, gid, encoding: 'utf8' }).trim();
  return {
    program: 'dovecot',
    protocol,
    prepare: (folder, port) => [
      `protocols = ${protocol}
      listen = 127.0.0.1
      base_dir = ${folder}/run
      state_dir = ${folder}/state
      log_path = /dev/null
      default_internal_user = ${name('-un')}
      default_login_user = ${name('-un')}
      default_internal_group = ${name('-gn')}
      ssl_cert = <${folder}/cert.pem
      ssl_key = <${folder}/key.pem
      passdb {
        driver = static
      }
      service anvil {
        chroot =
      }
      service ${protocol}-login {
        chroot =
        inet_listener ${protocol} {
          port = ${port}
        }
        inet_listener ${protocol}s {
          port = 0
        }
      }`,
      ['-F', '-c', `${folder}/server.conf`],
    ],
  };
}

const servers: readonly Server[] = [
  {
    program: 'exim4',
    protocol: 'smtp',
    prepare: (folder, port) => [
      `local_interfaces = 127.0.0.1
      daemon_smtp_ports = ${port}
      exim_user = ${uid}
      exim_group = ${gid}
      exim_path = ${folder}/exim4
      spool_directory = ${folder}/spool
      log_file_path = ${folder}/%slog
      pid_file_path = ${folder}/pid
      keep_environment =
      smtp_banner = first line\\nsecond line
      tls_certificate = ${folder}/cert.pem
      tls_privatekey = ${folder}/key.pem`,
      ['-C', `${folder}/server.conf`, '-bdf'],
    ],
  },
  dovecot('imap'),
  dovecot('pop3'),
  {
    program: 'vsftpd',
    protocol: 'ftp',
    prepare: (folder, port) => [
      `listen=YES
      listen_address=127.0.0.1
      listen_port=${port}
      run_as_launching_user=YES
      seccomp_sandbox=NO
      banner_file=${folder}/cert.pem
      ssl_enable=YES
      rsa_cert_file=${folder}/cert.pem
      rsa_private_key_file=${folder}/key.pem`,
      [`${folder}/server.conf`],
    ],
  },
  {
    program: 'slapd',
    protocol: 'ldap',
    prepare: (folder, port) => [
      `TLSCertificateFile ${folder}/cert.pem
      TLSCertificateKeyFile ${folder}/key.pem`,
      ['-d', '0', '-f', `${folder}/server.conf`, '-h', `ldap://127.0.0.1:${port}`],
    ],
  },
  {
    program: 'pg_ctlcluster',
    protocol: 'postgres',
    prepare(folder, port) {
      execFileSync(postgresProgram('initdb'), ['--no-sync', '-A', 'reject', `${folder}/data`], {
        uid,
        gid,
        cwd: folder,
      });
      return [
        `listen_addresses = '127.0.0.1'
        port = ${port}
        unix_socket_directories = ''
        fsync = off
        ssl = on
        ssl_cert_file = '${folder}/cert.pem'
        ssl_key_file = '${folder}/key.pem'`,
        ['-D', `${folder}/data`, `--config-file=${folder}/server.conf`],
      ];
    },
  },
];

/** Debian has them outside of PATH. */
function postgresProgram(name: string): string {
  return `/usr/lib/postgresql/${readdirSync('/usr/lib/postgresql').at(-1)}/bin/${name}`;
}

async function start({ program, protocol, prepare }: Server): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-starttls-'));
  chownSync(folder, uid, gid);
  const port = await freePort();
  const [configuration, args] = prepare(folder, port);
  writeFileSync(join(folder, 'server.conf'), `${configuration.replace(/^ +/gm, '')}\n`);
  copyFileSync(tlsFile('good.pem'), join(folder, 'cert.pem'));
  copyFileSync(tlsFile('good-key.pem'), join(folder, 'key.pem'));
  let path = protocol === 'postgres' ? postgresProgram('postgres') : findProgram(program)!;
  if (program === 'exim4') {
    // The copy is not setuid, so it cannot touch the mail of this host.
    copyFileSync(path, join(folder, program));
    path = join(folder, program);
  }
  for (const name of readdirSync(folder)) {
    chownSync(join(folder, name), uid, gid);
    chmodSync(join(folder, name), 0o700);
  }
  const server = spawn(path, args, { uid, gid, cwd: folder, stdio: 'ignore' });
  onTestFinished(async () => {
    if (server.kill()) await once(server, 'exit');
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  return port;
}

const type = tlsCheck(hostDialer(hostLookup()), { wallMs: Date.now });

for (const server of servers) {
  const { program, protocol } = server;
  describeWithPeers(`starttls: ${protocol}`, [program], () => {
    test('the certificate is read and verified', async () => {
      const port = await start(server);
      const run = async (keys: object) => {
        const { spec } = define({ tls: `localhost:${port}`, starttls: protocol, interval: '1h', ...keys });
        const { status, output } = await type.run(spec as SpecOf<'tls'>, context());
        return `${status}: ${output}`;
      };
      await expect
        .poll(() => run({ tls_ca_file: tlsFile('ca.pem') }))
        .toMatch(/^passing: .* the certificate of localhost is valid for \d+ more days/);
      expect(await run({})).toMatch(/^critical: .* failed to verify certificate/);
    });
  });
}
