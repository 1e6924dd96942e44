import { createPrivateKey, X509Certificate } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keepRenewed, validityOf } from '../../../../agent/link/enrollment/renewal.ts';
import { createCa, issueNodeCertificate } from '../../../../agent/link/enrollment/x509.ts';
import { publicKeyOf } from '../../../../agent/run/daemon/own-certificate.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import { startTask } from '../../../../proto/runtime/tasks/tasks.ts';
import { silent } from '../../../server/fakes.ts';
import { VirtualClock } from '../../../sim/machine/clock.ts';
import { VirtualProcess } from '../../../sim/machine/process.ts';

const dayMs = 86_400_000;
const startMs = Date.now();

/** A certificate for 90 days, signed on this day by a CA that ends after `caDays`. */
async function signedOn(day: number, caDays = 1_000): Promise<string> {
  const now = vi.spyOn(Date, 'now').mockReturnValue(startMs);
  const ca = await createCa('CA', caDays);
  now.mockReturnValue(startMs + day * dayMs);
  const authority = { cert: new X509Certificate(ca.cert), key: createPrivateKey(ca.key) };
  const subject = {
    node: 'web-1',
    role: 'client',
    datacenter: 'dc1',
    publicKey: publicKeyOf(ca.key),
  } as const;
  return issueNodeCertificate(authority, { ...subject, ttlMs: 90 * dayMs }).finally(() => now.mockRestore());
}

function startHost(first: string) {
  const world = new VirtualClock();
  const clock = new VirtualProcess(world);
  const setDay = (day: number) => {
    clock.wallAheadMs += startMs + day * dayMs - clock.wallMs();
  };
  setDay(0);
  const host = {
    certificate: first,
    /** Null: no server answers. */
    next: null as string | null,
    check: '',
    async runOn(day: number, minutes = 5) {
      setDay(day);
      await world.settleFor(minutes * 60_000);
    },
  };
  const ports: Parameters<typeof keepRenewed>[0] = {
    clock,
    logger: silent,
    certificate: {
      validity: () => validityOf(host.certificate),
      sign: null,
      install: async (certificate) => {
        host.certificate = certificate;
      },
    },
    askServer: async () => host.next ?? Promise.reject(new ExpectedError('NO_SERVERS')),
    report: (problem, severity) => {
      host.check = problem === null ? '' : `${severity}: ${problem}`;
    },
  };
  onTestFinished(startTask((signal) => keepRenewed(ports, signal)));
  return host;
}

test('a certificate is renewed after a third of its lifetime, and not before', async () => {
  const host = startHost(await signedOn(0));
  host.next = await signedOn(29);
  await host.runOn(29);
  expect(host.certificate).not.toBe(host.next);
  await host.runOn(31);
  expect(host.certificate).toBe(host.next);
});

test('an end that cannot be renewed is a warning, then critical, and ends with the renewal', async () => {
  const host = startHost(await signedOn(0));
  await host.runOn(44);
  expect(host.check).toBe('');
  await host.runOn(46);
  expect(host.check).toMatch(/^warning: .* expires at .* No known Consul servers/);
  await host.runOn(82);
  expect(host.check).toMatch(/^critical: /);
  await host.runOn(91);
  expect(host.check).toMatch(/^critical: .* expired at .*`rollcall enroll TOKEN`/);
  host.next = await signedOn(91);
  await host.runOn(91);
  expect(host.check).toBe('');
});

test('a host that was off for 85 days causes no alarm while it connects', async () => {
  const host = startHost(await signedOn(0));
  await host.runOn(85, 1.5);
  expect(host.check).toBe('');
});

test.each([
  ['a server whose clock is ahead', 60, 1_000, 'clocks'],
  ['a server whose clock is slow', -5, 1_000, 'clocks'],
  ['a CA that ends', 50, 90, 'the CA expires'],
])(
  'the certificate of %s does not replace the old one, and the check says why',
  async (_, day, caDays, reason) => {
    const first = await signedOn(0, caDays);
    const host = startHost(first);
    host.next = await signedOn(day, caDays);
    await host.runOn(50);
    expect(host.certificate).toBe(first);
    expect(host.check).toContain(reason);
  },
);
