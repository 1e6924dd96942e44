/**
 * The mail receiver against Exim (4.96 in Debian 12). It listens on loopback, and its only transport writes
 * to a temporary folder.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chown, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hostClock } from '../../proto/runtime/host-clock.ts';
import { PartialDeliveries } from '../../server/notify/deliver/partial-deliveries.ts';
import { certificate, tlsFile } from '../checks/host/servers.ts';
import { until } from '../e2e/agents.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { freePort } from '../ports.ts';
import { firing, send } from '../server/notify/deliver/receivers/notifications.ts';

/** Exim does not deliver as root. */
const { uid, gid } = userInfo().uid === 0 ? { uid: 65534, gid: 65534 } : userInfo();

const configuration = (folder: string, port: number, tlsPort: number) => `
primary_hostname = mail.example.com
local_interfaces = 127.0.0.1
daemon_smtp_ports = ${port} : ${tlsPort}
exim_path = ${folder}/exim
exim_user = ${uid}
exim_group = ${gid}
spool_directory = ${folder}/spool
log_file_path = ${folder}/%slog
pid_file_path = ${folder}/pid
keep_environment =
tls_advertise_hosts = \${if eq{$received_port}{${tlsPort}}{*}{}}
tls_certificate = ${folder}/tls.pem
auth_advertise_hosts = \${if def:tls_in_cipher{*}{}}
acl_smtp_rcpt = recipient
acl_smtp_data = content

begin acl
recipient:
  deny !condition = \${if match{$sender_helo_name}{^[a-z].*[.]}}
       message = EHLO needs a full name
  deny local_parts = gone
       message = no such user
  defer local_parts = oncall
        !condition = \${if exists{${folder}/ready}}
        message = try later
  accept
content:
  deny condition = \${if >{$max_received_linelength}{998}}
  accept

begin authenticators
plain:
  driver = plaintext
  public_name = PLAIN
  server_prompts = :
  server_condition = \${if eq{$auth2/$auth3}{rollcall/right-password}}

begin routers
mailboxes:
  driver = accept
  local_parts = archive : oncall : team : long : hello : signed
  transport = maildir

begin transports
maildir:
  driver = appendfile
  directory = ${folder}/$local_part_data
  maildir_format
  user = ${uid}
  group = ${gid}
`;

describeWithPeers('mail through Exim', ['exim4', 'python3'], () => {
  let folder: string;
  let port: number;
  let tlsPort: number;
  let exim: ChildProcess;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'rollcall-exim-'));
    port = await freePort();
    tlsPort = await freePort();
    await chown(folder, uid, gid);
    // The copy is not setuid, so it cannot touch the mail of this host.
    await writeFile(join(folder, 'exim'), await readFile(findProgram('exim4')!), { mode: 0o755 });
    await writeFile(join(folder, 'exim.conf'), configuration(folder, port, tlsPort), { mode: 0o644 });
    const { cert, key } = certificate('good');
    await writeFile(join(folder, 'tls.pem'), `${cert}${key}`, { mode: 0o644 });
    // With -odi, a mail is in its mailbox soon after the answer, without a queue run.
    exim = spawn(join(folder, 'exim'), ['-C', join(folder, 'exim.conf'), '-bdf', '-odi'], {
      uid,
      gid,
      cwd: folder,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    // Without privileges, Exim logs to standard error.
    let log = '';
    exim.stderr!.on('data', (part) => {
      log += part;
    });
    await until('Exim listens', async () => {
      if (exim.exitCode !== null) throw new Error(`Exim has exited: ${log}`);
      return log.includes('listening for SMTP');
    });
  });

  afterAll(async () => {
    if (exim.kill()) await once(exim, 'exit');
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  });

  const receiver = (...to: string[]) =>
    ({
      type: 'email',
      server: `127.0.0.1:${port}`,
      tls: 'optional',
      from: 'rollcall <rollcall@example.com>',
      to,
    }) as const;

  async function mailsOf(user: string): Promise<string[]> {
    await until('the queue is empty', async () => (await readdir(join(folder, 'spool/input'))).length === 0);
    const mailbox = join(folder, user, 'new');
    return Promise.all((await readdir(mailbox)).map((name) => readFile(join(mailbox, name), 'utf8')));
  }

  test('a deferred recipient gets the mail later, and the other one gets no copy', async () => {
    const config = receiver('Archive <archive@Example.com>', 'oncall@example.com');
    const partial = new PartialDeliveries(hostClock());
    const attempt = () => partial.attempt(firing, (rest) => send(config, rest));
    const deferred = {
      kind: 'retry',
      reason: 'not accepted for oncall@example.com: 451 try later',
      accepted: ['archive@example.com'],
    };
    expect([await attempt(), await attempt()]).toEqual([deferred, deferred]);
    await writeFile(join(folder, 'ready'), '');
    expect(await attempt()).toMatchObject({ kind: 'delivered' });
    expect(await mailsOf('archive')).toHaveLength(1);
    expect(await mailsOf('oncall')).toEqual([expect.stringContaining(`Subject: ${firing.title}`)]);
  });

  test('a refused recipient is shown as the last error', async () => {
    expect(await send(receiver('team@example.com', 'gone@example.com'))).toMatchObject({
      kind: 'delivered',
      warning: 'not accepted for gone@example.com: 550 no such user',
    });
    expect(await mailsOf('team')).toHaveLength(1);
  });

  test('a long word in the name of a check does not make the mail invalid', async () => {
    const word = 'x'.repeat(1_100);
    expect(await send(receiver('long@example.com'), { ...firing, title: word, text: word })).toMatchObject({
      kind: 'delivered',
    });
    expect(await mailsOf('long')).toHaveLength(1);
  });

  test('with STARTTLS and a password, a mail arrives as it was written', async () => {
    const account = {
      type: 'email',
      server: `127.0.0.1:${tlsPort}`,
      tls_ca_file: tlsFile('ca.pem'),
      username: 'rollcall',
      from: 'rollcall@example.com',
      to: ['signed@example.com'],
    } as const;
    expect(await send({ ...account, password: 'wrong-password' })).toMatchObject({
      kind: 'retry',
      reason: expect.stringContaining('535'),
    });
    // A line with only a dot would end the mail in SMTP.
    const [title, text] = ['Büro 🔥 is down', 'first\n.\nlast: 漢字'];
    const notification = { ...firing, title: `\u202e${title}`, text };
    expect(await send({ ...account, password: 'right-password' }, notification)).toMatchObject({
      kind: 'delivered',
    });
    const [mail] = await mailsOf('signed');
    expect(mail).toContain('with esmtpsa');
    const read = `import email, email.policy, json, sys
mail = email.message_from_binary_file(sys.stdin.buffer, policy=email.policy.strict)
print(json.dumps([mail['subject'], mail.get_body(['plain']).get_content()]))`;
    const { stdout } = await execa('python3', ['-c', read], { input: mail! });
    expect(JSON.parse(stdout)).toEqual([title, expect.stringContaining(text)]);
  });

  test('EHLO has a full name on a host without a domain, or the configured one', async () => {
    await send(receiver('hello@example.com'));
    await send({ ...receiver('hello@example.com'), hello: 'out.example.net' });
    const names = (await mailsOf('hello')).map((mail) => /helo=([\w.-]+)/.exec(mail)?.[1]);
    expect(names.sort()).toEqual(['mon-1.example.com', 'out.example.net']);
  });
});
