import { expect, test } from 'vitest';
import { about, graceMs, hourMs, minuteMs, periodMs, started, wrongHosts, yearMs } from './clock-scenario.ts';
import type { SystemHost } from './host.ts';

test.each([
  [3, 'the leader', yearMs, true],
  [3, 'the next leader', -minuteMs, false],
  [3, 'all servers', hourMs + minuteMs, true],
  [1, 'the leader', yearMs, true],
  [1, 'the leader', -yearMs, true],
  [1, 'the leader', minuteMs, false],
  [1, 'the leader', -minuteMs, false],
  [1, 'the client agent', -yearMs, false],
] as const)(
  'with %i servers and the clock of %s stepped by %i ms (corrected: %s), silences and cron jobs keep their times',
  async (servers, who, stepMs, isCorrected) => {
    const { system, clock, jobs, pagedAfter, silenceFailure } = await started(`${who} ${stepMs}`, servers);
    await clock.settleFor(periodMs);
    const silencedMs = await silenceFailure(5 * minuteMs);
    const hosts: SystemHost[] = wrongHosts[who](system);
    for (const { host } of hosts) host.shiftWallClock(stepMs);
    if (who === 'the next leader') system.transferLeadership(hosts[0]!);
    await clock.settleFor(2 * periodMs + 5_000);
    if (who === 'the next leader') expect(system.leader).toBe(hosts[0]);
    jobs.isRunning = false;
    if (isCorrected) for (const { host } of hosts) host.shiftWallClock(-stepMs);
    await clock.settleFor(periodMs + 2 * graceMs);
    expect(pagedAfter('a1', silencedMs)).toEqual([about(5 * minuteMs)]);
    expect(pagedAfter('interval', jobs.reportedMs)).toEqual([about(periodMs + graceMs)]);
    expect(pagedAfter('schedule', jobs.reportedMs)).toEqual([about(periodMs + graceMs)]);
  },
);
