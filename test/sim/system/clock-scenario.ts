/** The cluster of the tests with wrong clocks. */
import { expect } from 'vitest';
import { apply, callLeader } from './applying.ts';
import { WholeSystem } from './cluster.ts';

export const [minuteMs, hourMs, yearMs] = [60_000, 3_600_000, 365 * 86_400_000];
export const periodMs = 2 * minuteMs;
export const graceMs = 20_000;

/**
 * A cluster with one client agent, through which two jobs report every second minute until `isJobRunning` is
 * false.
 */
export async function started(seed: string, servers: number) {
  const system = await WholeSystem.create({ seed, servers, agents: 1 });
  const { clock } = system;
  const client = system.clients[0]!;
  for (const host of system.servers) host.programs = [];
  client.programs = [{ name: 'web', port: 80, isUp: true }];
  system.start();
  await clock.settleFor(10_000);
  await apply(system, {
    cron_jobs: [
      { name: 'interval', every: '2m', grace: '20s' },
      { name: 'schedule', cron: '*/2 * * * *', grace: '20s' },
    ],
  });
  const { secrets } = await callLeader(system, 'cron.secrets', {});
  const jobs = { isRunning: true, reportedMs: 0 };
  const report = () => {
    if (!jobs.isRunning) return;
    jobs.reportedMs = clock.nowMs();
    for (const [, secret] of secrets)
      void client.api!.cronReports.submit({ secret, signal: 'success', body: '', runId: '', isPost: false });
    clock.after(periodMs, report);
  };
  clock.after(periodMs - (clock.wallMs() % periodMs) + 1_000, report);
  /** The seconds from `sinceMs` to each time at which a receiver was told that this node is critical. */
  const pagedAfter = (node: string, sinceMs: number) =>
    system.receivers.arrivals
      .filter(({ notification: { receiver } }) => receiver === 'steady')
      .filter(({ notification: { alerts } }) =>
        alerts.some((alert) => alert.node === node && alert.status === 'critical'),
      )
      .map(({ atMs }) => Math.round((atMs - sinceMs) / 1_000));
  /** Silences the client agent, lets its program fail, and returns when the silence began. */
  const silenceFailure = async (durationMs: number) => {
    const match = { node: client.name, service: '', check: '', tag: '', labels: {} };
    const silence = { id: 's', by: 'ann', reason: 'work', match, startWallMs: null, durationMs };
    await callLeader(system, 'silence.put', { silence: { ...silence, recurring: null } });
    client.programs[0]!.isUp = false;
    return clock.nowMs();
  };
  return { system, clock, client, jobs, pagedAfter, silenceFailure };
}

export function about(ms: number, lateMs = 5_000) {
  return expect.toSatisfy((seconds: number) => seconds >= ms / 1_000 - 2 && seconds <= (ms + lateMs) / 1_000);
}

export const wrongHosts = {
  'the leader': (system: WholeSystem) => [system.leader!],
  'the next leader': (system: WholeSystem) => [system.servers.find((each) => each !== system.leader)!],
  'all servers': (system: WholeSystem) => system.servers,
  'the client agent': (system: WholeSystem) => system.clients,
};
