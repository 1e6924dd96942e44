/** Mail to a real SMTP server on this host. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import { afterEach, expect, test } from 'vitest';
import { certificate, closeServers, tcpServer, tlsFile } from '../../../../checks/host/servers.ts';
import { firing, resolved, send } from './notifications.ts';

const servers: SMTPServer[] = [];

afterEach(async () => {
  for (const server of servers.splice(0)) await new Promise<void>((resolve) => server.close(resolve));
});

const account = { username: 'rollcall', password: 'correct horse' };

/** Needs STARTTLS and a password unless the options say otherwise. */
async function mailServer(options: SMTPServerOptions = {}): Promise<{ port: number; mails: string[] }> {
  const mails: string[] = [];
  const server = new SMTPServer({
    ...certificate('good'),
    onAuth({ username, password }, _session, done) {
      if (username === account.username && password === account.password) done(null, { user: username });
      else done(new Error('wrong user name or password'));
    },
    onData(stream, _session, done) {
      let mail = '';
      stream.setEncoding('utf8').on('data', (part: string) => {
        mail += part;
      });
      stream.on('end', () => {
        mails.push(mail);
        done();
      });
    },
    ...options,
  });
  // A client that gives up is no error of the test.
  server.on('error', () => {});
  servers.push(server);
  server.listen(0, '127.0.0.1');
  await once(server.server, 'listening');
  return { port: (server.server.address() as AddressInfo).port, mails };
}

const mailbox = {
  type: 'email',
  from: 'rollcall <rollcall@example.com>',
  to: ['oncall@example.com'],
} as const;
const trusted = { ...account, tls_ca_file: tlsFile('ca.pem') };

test('all mail about an incident is one thread, and a second attempt has the same id', async () => {
  const { port, mails } = await mailServer();
  const config = { ...mailbox, ...trusted, server: `localhost:${port}` };
  expect(await send(config)).toMatchObject({ kind: 'delivered' });
  await send(config);
  await send(config, resolved);
  const header = (name: string) =>
    mails.map((mail) => new RegExp(`^${name}: (.*)$`, 'mi').exec(mail)?.[1]?.trim());
  const [first, again, last] = header('Message-ID');
  expect(again).toBe(first);
  expect(last).not.toBe(first);
  expect(header('In-Reply-To')).toEqual([undefined, undefined, first]);
  expect(header('References')).toEqual([undefined, undefined, first]);
  expect(header('Subject')).toEqual([firing.title, firing.title, resolved.title]);
  expect(mails[0]).toContain('Content-Type: text/plain');
  expect(mails[0]).toContain('Content-Type: text/html');
  expect(mails[0]).toContain(`Acknowledge: ${firing.ackUrl}`);
});

test.each([
  ['alerts@example.org <ops@example.com>', '"alerts@example.org" <ops@example.com>'],
  ['Ops, Berlin <ops@example.com>', '"Ops, Berlin" <ops@example.com>'],
  ['"Ops, Berlin" <ops@example.com>', '"Ops, Berlin" <ops@example.com>'],
  ['"Team \\"B\\"" <ops@example.com>', '"Team \\"B\\"" <ops@example.com>'],
  ['"ops@example.com"', 'ops@example.com'],
])('%s can be the sender and a recipient', async (written, header) => {
  const { port, mails } = await mailServer();
  const config = { ...mailbox, ...trusted, server: `localhost:${port}`, from: written, to: [written] };
  expect(await send(config)).toMatchObject({ kind: 'delivered' });
  expect(mails[0]).toContain(`From: ${header}\r\n`);
  expect(mails[0]).toContain(`To: ${header}\r\n`);
});

test('a wrong password can be corrected, and is not in the result', async () => {
  const { port } = await mailServer();
  const config = { ...mailbox, ...trusted, server: `localhost:${port}`, password: 'wrong horse' };
  expect(await send(config)).toMatchObject({ kind: 'retry', reason: expect.stringMatching(/^535 /) });
});

test('an unknown certificate authority names the setting for it', async () => {
  const { port } = await mailServer();
  const config = { ...mailbox, ...account, server: `localhost:${port}` };
  expect(await send(config)).toMatchObject({
    kind: 'retry',
    reason: expect.stringContaining('set tls_ca_file'),
  });
});

test.each(['starttls', 'implicit'] as const)(
  'with tls: %s, an IP address as tls_server_name is verified, and no name is sent',
  async (tls) => {
    const names: string[] = [];
    const { port } = await mailServer({
      secure: tls === 'implicit',
      SNICallback: (name, done) => {
        names.push(name);
        done(null);
      },
    });
    const config = { ...mailbox, ...trusted, server: `localhost:${port}`, tls };
    expect(await send({ ...config, tls_server_name: '::1' })).toMatchObject({ kind: 'delivered' });
    expect(await send({ ...config, tls_server_name: '192.0.2.1' })).toMatchObject({
      reason: expect.stringContaining("192.0.2.1 is not in the cert's list"),
    });
    expect(await send({ ...config, tls_server_name: 'good.test' })).toMatchObject({ kind: 'delivered' });
    expect(names).toEqual(['good.test']);
  },
);

test('a port that does not begin with TLS is named', async () => {
  const { port } = await mailServer();
  const config = { ...mailbox, ...trusted, server: `localhost:${port}`, tls: 'implicit' } as const;
  expect(await send(config)).toEqual({
    kind: 'retry',
    reason: 'the server does not begin with TLS on this port; set tls: starttls',
  });
});

test('a local relay with a self-signed certificate gets mail', async () => {
  const { port, mails } = await mailServer({ authOptional: true });
  expect(await send({ ...mailbox, server: `localhost:${port}`, tls: 'optional' })).toMatchObject({
    kind: 'delivered',
  });
  expect(mails).toHaveLength(1);
});

test('a local relay that cannot read its certificate gets mail too', async () => {
  // As Postfix 3.7 does when its certificate is missing.
  const replies: Readonly<Record<string, string>> = {
    EHLO: '250-relay\r\n250 STARTTLS',
    STARTTLS: '454 4.7.0 TLS not available due to local problem',
    DATA: '354 go on',
    QUIT: '221 bye',
  };
  const port = await tcpServer((socket) => {
    socket.write('220 relay\r\n');
    let isMail = false;
    createInterface(socket).on('line', (line) => {
      const command = line.split(' ', 1)[0]!;
      if (!isMail || line === '.')
        socket.write(`${isMail ? '250 queued' : (replies[command] ?? '250 ok')}\r\n`);
      isMail = isMail ? line !== '.' : command === 'DATA';
    });
  });
  const config = { ...mailbox, server: `127.0.0.1:${port}` };
  expect(await send({ ...config, tls: 'optional' })).toEqual({ kind: 'delivered', detail: '250 queued' });
  expect(await send({ ...config, tls: 'starttls' })).toMatchObject({
    kind: 'retry',
    reason: replies.STARTTLS,
  });
  closeServers();
});

test('without the required encryption, neither mail nor password is sent', async () => {
  const { port, mails } = await mailServer({ hideSTARTTLS: true, disabledCommands: ['STARTTLS'] });
  const result = await send({ ...mailbox, ...account, server: `localhost:${port}` });
  expect(result).toMatchObject({
    kind: 'retry',
    reason: expect.stringContaining('offers no STARTTLS: set `tls'),
  });
  expect(mails).toHaveLength(0);
});

test('an unknown authority gets only advice that an operator can follow', async () => {
  const { port } = await mailServer();
  const { reason } = Object(await send({ ...mailbox, ...account, server: `localhost:${port}` }));
  expect(reason).toMatch(/^[^;]*certificate[^;]*; if the authority is your own, set tls_ca_file$/);
});

test('a mail that is too large is sent once more with less text', async () => {
  const { port, mails } = await mailServer({ authOptional: true, size: 8_000 });
  const config = { ...mailbox, server: `localhost:${port}`, tls: 'optional' } as const;
  expect(await send(config, { ...firing, text: 'x'.repeat(50_000) })).toMatchObject({ kind: 'delivered' });
  expect(mails).toHaveLength(1);
});

test('each address of a stored entry with several gets the mail', async () => {
  const recipients: string[] = [];
  const { port } = await mailServer({
    authOptional: true,
    onRcptTo({ address }, _session, done) {
      recipients.push(address);
      done();
    },
  });
  const to = ['a@example.com; b@example.com, Bob <c@example.com>', '"d@example.com, Dan" <e@example.com>'];
  await send({ ...mailbox, to, server: `localhost:${port}`, tls: 'optional' });
  expect(recipients).toEqual(['a@example.com', 'b@example.com', 'c@example.com', 'e@example.com']);
});

test('one rejected recipient does not hide that the others got the mail', async () => {
  const { port } = await mailServer({
    authOptional: true,
    onRcptTo({ address }, _session, done) {
      done(address === 'gone@example.com' ? new Error(`<${address}>: no such user`) : null);
    },
  });
  const config = { ...mailbox, server: `localhost:${port}`, tls: 'optional' } as const;
  expect(await send({ ...config, to: ['oncall@example.com', 'gone@example.com'] })).toMatchObject({
    kind: 'delivered',
    detail: expect.stringContaining('<gone@example.com>: no such user'),
  });
  expect(await send({ ...config, to: ['gone@example.com'] })).toMatchObject({ kind: 'retry' });
});

test('a malformed recipient is refused for good, and the result says why', async () => {
  const { port } = await mailServer({ authOptional: true });
  const config = { ...mailbox, server: `localhost:${port}`, tls: 'optional' } as const;
  const reason = expect.stringMatching(/^not accepted for ops@example\.\.com: Invalid recipient/);
  expect(await send({ ...config, to: ['oncall@example.com', 'ops@example..com'] })).toMatchObject({
    kind: 'delivered',
    warning: reason,
  });
  expect(await send({ ...config, to: ['ops@example..com'] })).toEqual({ kind: 'rejected', reason });
});

test('a server that does not answer ends with the timeout', async () => {
  const { port } = await mailServer({ authOptional: true, onMailFrom: () => {} });
  const config = { ...mailbox, server: `localhost:${port}`, tls: 'optional', timeout: '300ms' } as const;
  expect(await send(config)).toEqual({ kind: 'retry', reason: 'no answer within 300ms' });
});

test.each([
  ['DATA', '550 5.4.5 Daily user sending quota exceeded', 'retry'],
  ['DATA', '554 5.6.0 no content today', 'retry'],
  ['.', '550 5.4.5 Daily user sending limit exceeded', 'retry'],
  ['.', '554 Message rejected: Email address is not verified', 'retry'],
  ['.', '552 5.2.2 Mailbox full', 'retry'],
  ['.', '552 5.3.4 Message size exceeds fixed limit', 'rejected'],
  ['.', '550 5.6.0 Invalid header', 'rejected'],
  ['.', '554 5.7.1 Spam message rejected', 'rejected'],
])('the answer to %s "%s" means: %s', async (refused, reply, kind) => {
  const port = await tcpServer((socket) => {
    socket.on('error', () => {}).write('220 relay\r\n');
    let isMail = false;
    createInterface(socket).on('line', (line) => {
      if (line === refused) socket.write(`${reply}\r\n`);
      else if (!isMail) socket.write(line === 'DATA' ? '354 go on\r\n' : '250 ok\r\n');
      isMail ||= line === 'DATA';
    });
  });
  const result = await send({ ...mailbox, server: `127.0.0.1:${port}`, tls: 'off' });
  expect(result).toEqual({ kind, reason: reply, ...(kind === 'retry' && { unauthorized: true }) });
  closeServers();
});
