import { expect, test } from 'vitest';
import type { Downtime } from '../../../../proto/schema/rpc/liveness.ts';
import { absenceCommand, explainReturn } from '../../../../server/leader/liveness/downtimes.ts';
import { addRemote, harnessAtLevel2, remoteIdentityOf } from './remote-fixtures.ts';

/** A remote host that has been alive for a day. All times of a test count from then, in seconds. */
function remoteHost(settings = {}) {
  const harness = harnessAtLevel2();
  addRemote(harness, remoteIdentityOf('r1', settings));
  const { state } = harness.fsm;
  const zeroWallMs = harness.wallMs + 86_400_000;
  const wallMsAt = (seconds: number) => zeroWallMs + seconds * 1_000;
  const downtimeAt = (now: number, from: number, until: number, fields: Partial<Downtime>): Downtime => ({
    fromAgoMs: (now - from) * 1_000,
    untilAgoMs: (now - until) * 1_000,
    ranForMs: (now - until) * 1_000,
    state: 'failed',
    kill: null,
    isStartKnown: true,
    reason: 'host_crashed',
    hasBooted: true,
    ...fields,
  });
  return {
    /** The last contact is at 0. */
    failAt(seconds: number) {
      harness.wallMs = wallMsAt(seconds - 1);
      harness.commit({
        kind: 'node.failed',
        node: 'r1',
        life: 1,
        evidence: null,
        contactWallMs: zeroWallMs,
      });
    },
    returnAt(now: number, from: number, until: number) {
      const report = { recordedForMs: 1e9, gaps: [downtimeAt(now, from, until, {})] };
      const evidence = explainReturn(state, 'r1', report, wallMsAt(now));
      harness.wallMs = wallMsAt(now - 1);
      harness.alive('r1');
      return evidence;
    },
    reportAt: (now: number, from: number, until: number, fields: Partial<Downtime> = {}) =>
      absenceCommand(state, state.catalog.node('r1')!, downtimeAt(now, from, until, fields), wallMsAt(now)),
  };
}

const killed = { reason: 'agent_killed', hasBooted: false } as const;

test('a downtime shorter than failed_after is logged only after a boot or an orderly stop', () => {
  const host = remoteHost();
  expect(host.reportAt(50, 0, 30, killed)).toBeNull();
  expect(host.reportAt(50, 0, 30)).toMatchObject({ state: 'failed', evidence: { AbsentMs: 30_000 } });
  expect(host.reportAt(50, 0, 30, { ...killed, state: 'left' })).toMatchObject({ state: 'left' });
  expect(host.reportAt(90, 0, 70, killed)).toMatchObject({ state: 'failed' });
});

test('with a long failed_after, the servers believe a long downtime that they have not noticed', () => {
  const downtime = remoteHost({ failedAfterMs: 3_600_000 }).reportAt(1_820, 0, 1_800);
  expect(downtime).toMatchObject({ evidence: { Absence: 'host_crashed', AbsentMs: 1_800_000 } });
});

test('a host that sleeps is never logged as failed', () => {
  expect(remoteHost({ sleeps: true }).reportAt(50, 0, 30)).toMatchObject({ state: 'left' });
});

test('a host that boots before its router has lost power, and is logged once', () => {
  const host = remoteHost();
  host.failAt(60);
  expect(host.returnAt(150, 5, 35)).toEqual({ Absence: 'host_crashed', AbsentMs: 30_000 });
  expect(host.reportAt(155, 5, 35)).toBeNull();
});

test('a host that a server has heard while it claims to have been off gives no length', () => {
  const host = remoteHost();
  host.failAt(60);
  expect(host.returnAt(90, -30, 80)).toEqual({ Absence: 'host_crashed' });
});

test('a boot long after the last contact does not explain the absence', () => {
  const host = remoteHost({ failedAfterMs: 3_600_000 });
  host.failAt(3_600);
  expect(host.returnAt(3_700, 3_000, 3_690)).toBeNull();
});
