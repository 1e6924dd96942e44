import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { icmpCheck, type PingService } from '../../../checks/types/icmp.ts';
import { osServiceCheck } from '../../../checks/types/os-service.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { define } from '../fakes.ts';
import { context, realSandbox } from '../real-host.ts';

const folder = mkdtempSync(path.join(os.tmpdir(), 'rollcall-programs-'));
afterAll(() => rmSync(folder, { recursive: true }));
const environment = { PATH: `${folder}:/usr/bin:/bin` };
const { sandbox } = realSandbox({ environment });
const { sandbox: bare } = realSandbox({ environment: { PATH: '/nowhere' } });

/** Installs a program that is found before the host's own. */
function program(name: string, script: string): void {
  writeFileSync(path.join(folder, name), `#!/bin/sh\n${script}\n`);
  chmodSync(path.join(folder, name), 0o755);
}

program(
  'systemctl',
  `[ "$1 $3" = "show --" ] || exit 9; shift 3; for unit; do [ "$unit" = sysinit.target ] || cat "${folder}/$unit.unit"; echo; done`,
);
program(
  'ping',
  `for host; do :; done
   case "$host" in
     192.0.2.1) echo "64 bytes from 192.0.2.1: icmp_seq=1 ttl=64 time=12.5 ms"; exit 0;;
     # The lines are from iputils 20221126 behind a real router. With -w or -c 1, that ping ended after the first line.
     10.9.0.1) echo "From 10.8.0.1 icmp_seq=1 Redirect Host(New nexthop: 10.8.0.2)"
       case "$*" in *-w*|*"-c 1 "*) exit 1;; esac
       echo "64 bytes from 10.9.0.1: icmp_seq=1 ttl=64 time=0.100 ms"; exec sleep 600;;
     192.0.2.4) exec sleep 600;;
     192.0.2.3) echo "/usr/bin/ping: socket: Operation not permitted" >&2; exit 2;;
     2001:db8::1) echo "ping: connect: Network is unreachable" >&2; exit 2;;
     gone.test) echo "ping: gone.test: Name or service not known" >&2; exit 2;;
     *) echo "1 packets transmitted, 0 received, 100% packet loss"; exit 1;;
   esac`,
);

// macOS has a separate program for IPv6.
program('ping6', 'exec ping "$@"');

const clock = new VirtualClock();
const facts = {
  file: () => Promise.reject(new Error('only a pattern needs files')),
  mounts: async () => ({ mounts: [], fstab: [] }),
};

/** Sets what `systemctl show` prints, in the format of systemd 252. */
function setUnit(name: string, state: string, more: object = {}): void {
  const [ActiveState, SubState] = state.split('/');
  const all = {
    Id: name,
    LoadState: 'loaded',
    ActiveState,
    SubState,
    Result: 'success',
    ConditionResult: 'yes',
    ...more,
  };
  writeFileSync(
    path.join(folder, `${name}.unit`),
    Object.entries(all)
      .map(([key, value]) => `${key}=${value}\n`)
      .join(''),
  );
}

function unitCheck(unit: string) {
  const { spec } = define({ os_service: unit, interval: '10s' });
  const checkType = osServiceCheck(sandbox, clock, facts);
  return () => checkType.run(spec as SpecOf<'os_service'>, context());
}

test.each([
  ['active/running', {}, 'passing', 'active (running)'],
  ['active/exited', {}, 'passing', 'active (exited)'],
  ['activating/start', {}, 'warning', 'activating (start)'],
  ['activating/start', { NRestarts: 46 }, 'critical', 'activating (start), restarts: 46'],
  ['activating/auto-restart', {}, 'warning', 'activating (auto-restart)'],
  [
    'activating/auto-restart',
    { Result: 'exit-code' },
    'critical',
    'activating (auto-restart), result: exit-code',
  ],
  ['inactive/dead', { LoadState: 'not-found' }, 'critical', 'inactive (dead), unit file: not-found'],
])('os_service: %s with %j is %s', async (state, more, status, text) => {
  setUnit('web.service', state, more);
  expect(await unitCheck('web.service')()).toMatchObject({ status, output: `Service web.service: ${text}` });
});

test.each([
  ['inactive/dead', 299_000, 'passing'],
  ['inactive/dead', 300_000, 'critical'],
  ['active/listening', 300_000, 'passing'],
])('os_service: a stopped service whose socket is %s, after %i ms, is %s', async (state, afterMs, status) => {
  const times = { InactiveExitTimestampMonotonic: 1, InactiveEnterTimestampMonotonic: 2_000, Job: '' };
  setUnit('db.service', 'inactive/dead', { ...times, TriggeredBy: 'db.socket', UnitFileState: 'enabled' });
  setUnit('db.socket', state, times);
  const { spec } = define({ os_service: 'db.service', interval: '10s' });
  const checkType = osServiceCheck(
    sandbox,
    { nowMs: () => 2 + afterMs, wallMs: () => 0 } as VirtualClock,
    facts,
  );
  expect(await checkType.run(spec as SpecOf<'os_service'>, context())).toMatchObject({ status });
});

test('os_service: an error of systemctl is a warning with its text', async () => {
  writeFileSync(path.join(folder, 'lost.unit'), 'System has not been booted with systemd');
  expect(await unitCheck('lost')()).toEqual({
    status: 'warning',
    output: 'Service lost: System has not been booted with systemd',
    resultCause: { kind: 'other', findings: ['unmeasurable'] },
  });
});

test.each([
  ['active/running', true, 'passing'],
  ['failed/failed', false, 'critical'],
  ['inactive/dead', true, 'critical'],
  ['inactive/dead', false, 'passing'],
])(
  'os_service: postfix of Debian 12 with an instance that is %s (enabled: %s) is %s',
  async (state, isEnabled, status) => {
    const instance = 'postfix@-.service';
    setUnit('postfix.service', 'active/exited', { ConsistsOf: instance, Wants: isEnabled ? instance : '' });
    setUnit(instance, state);
    expect(await unitCheck('postfix.service')()).toMatchObject({ status });
  },
);

test('os_service: a unit that is always seen running is critical when it keeps restarting', async () => {
  const run = unitCheck('loop.service');
  setUnit('loop.service', 'active/running', { NRestarts: 40 });
  expect(await run()).toMatchObject({ status: 'passing' });
  setUnit('loop.service', 'active/running', { NRestarts: 43 });
  expect(await run()).toMatchObject({ status: 'critical' });
});

test.each([
  ['192.0.2.1', {}, 'passing'],
  ['192.0.2.1', { warning: '10ms' }, 'warning'],
  ['192.0.2.1', { warning: '10ms', critical: '12ms' }, 'critical'],
  ['192.0.2.2', {}, 'critical'],
])('icmp: %s with %j is %s', async (icmp, limits, status) => {
  const { spec } = define({ icmp, interval: '10s', ...limits });
  expect(await icmpCheck(sandbox, clock).run(spec as SpecOf<'icmp'>, context())).toMatchObject({ status });
});

test.each([
  ['192.0.2.2', false],
  ['gone.test', false],
  ['192.0.2.3', true],
  ['2001:db8::1', true],
])('icmp: the failure for %s is a fault of this host: %s', async (icmp, isOwn) => {
  const { spec } = define({ icmp, interval: '10s' });
  const { cannotCheck = false } = await icmpCheck(sandbox, clock).run(spec as SpecOf<'icmp'>, context());
  expect(cannotCheck).toBe(isOwn);
});

test('icmp: a response after a redirect passes, and ends the run', async () => {
  const { spec } = define({ icmp: '10.9.0.1', interval: '10s' });
  const result = await icmpCheck(sandbox, clock).run(spec as SpecOf<'icmp'>, context({ timeoutMs: 600_000 }));
  expect(result).toMatchObject({ status: 'passing', output: 'ICMP 10.9.0.1: response after 0.100 ms' });
});

test('icmp: a ping that has waited for a tenth of its timeout gives up its slot', async () => {
  const { spec } = define({ icmp: '192.0.2.4', interval: '10s' });
  const [stop, freeSlot] = [new AbortController(), vi.fn()];
  const limits = context({ timeoutMs: 600_000, signal: stop.signal, freeSlot });
  const run = icmpCheck(sandbox, clock).run(spec as SpecOf<'icmp'>, limits);
  clock.runFor(59_999);
  expect(freeSlot).not.toHaveBeenCalled();
  clock.runFor(1);
  expect(freeSlot).toHaveBeenCalledOnce();
  stop.abort();
  await run;
});

test('icmp: a ping keeps its slot until the ping service has started it', async () => {
  const { spec } = define({ icmp: '192.0.2.3', interval: '10s' });
  const freeSlot = vi.fn();
  const service: PingService = async (_host, _response, _limits, onStart) => {
    clock.runFor(600_000);
    expect(freeSlot).not.toHaveBeenCalled();
    onStart!();
    clock.runFor(60_000);
    return { output: '', timedOut: true };
  };
  await icmpCheck(sandbox, clock, service).run(
    spec as SpecOf<'icmp'>,
    context({ timeoutMs: 600_000, freeSlot }),
  );
  expect(freeSlot).toHaveBeenCalledOnce();
});

test('icmp: a missing permission is not reported as a host that does not respond', async () => {
  const { spec } = define({ icmp: '192.0.2.3', interval: '10s' });
  const { output } = await icmpCheck(sandbox, clock).run(spec as SpecOf<'icmp'>, context());
  expect(output).toMatch(/^ICMP 192.0.2.3: ping may not open a socket: the sysctl net.ipv4.ping_group_range/);
});

test('icmp and os_service checks name the missing program', async () => {
  const ping = define({ icmp: '127.0.0.1', interval: '10s' }).spec as SpecOf<'icmp'>;
  expect(await icmpCheck(bare, clock).run(ping, context())).toMatchObject({
    status: 'critical',
    cannotCheck: true,
    output: expect.stringMatching(
      /^icmp checks need the host's ping program: exec: "ping": executable file not found/,
    ),
  });
  const unit = define({ os_service: 'x', interval: '10s' }).spec as SpecOf<'os_service'>;
  expect(await osServiceCheck(bare, clock, facts).run(unit, context())).toMatchObject({
    status: 'warning',
    output: expect.stringContaining('need systemctl'),
  });
});
