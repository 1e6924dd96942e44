import type { CallMethod, ParamsOf } from '../../../proto/rpc/rpc.ts';
import type { SilenceDraft, SilenceMatch } from '../../../proto/schema/rpc/silences.ts';
import { callLeader } from './applying.ts';
import { hourMs } from './clock-scenario.ts';
import { WholeSystem } from './cluster.ts';
import { startEnrolled, tokenOf } from './enrollment.ts';

export const checkOf = (id: string, more = {}) => ({
  id,
  tcp: `${id}:80`,
  interval: '5s',
  start_period: '0s',
  ...more,
});
export const notify = {
  routes: [{ receiver: 'ops', match: { kind: ['node', 'check', 'service'] }, flapping: false }],
  receivers: [{ type: 'webhook', name: 'ops', url: 'https://example.com' }],
  outage: { min: 1_000 },
};

/** One server, `a1` with the service `db`, and `a2` with the check `app` that depends on that service. */
export async function started(files: Record<string, object> = {}) {
  const system = await WholeSystem.create({ seed: 'planned work', servers: 1, agents: 2 });
  const { clock, devices } = system;
  const usual: Record<string, object> = {
    s1: { notify },
    a1: { missing_after: '20s', services: [{ name: 'db', checks: [checkOf('db')] }] },
    a2: { checks: [checkOf('app', { depends_on: [{ service: 'db' }] })] },
  };
  const told = new Map<string, number>();
  for (const name of ['db', 'app']) devices.add(name);
  for (const host of system.hosts) host.programs = [];
  system.servers[0]!.serverPorts = () => ({
    makeReceiver: async ({ name }) => ({
      name,
      async send({ kind, alerts }) {
        for (const { node, check, service } of kind === 'firing' ? alerts : [])
          told.set(
            node === '' ? `service ${service}` : `${node} ${check}`.trim(),
            (clock.nowMs() - startMs) / 1_000,
          );
        return { kind: 'delivered', detail: '' };
      },
    }),
  });
  await startEnrolled(system, { isEncrypted: false, fileOf: ({ name }) => files[name] ?? usual[name]! });
  await clock.settleFor(10_000);
  const startMs = clock.nowMs();
  const host = system.clients[0]!;
  /** Calls the servers as root on `a1`, and returns the error message or ''. */
  const asRoot = async <M extends CallMethod>(method: M, params: ParamsOf<M>) => {
    const answer = host.api!.rpc.call(method, params as never, { token: tokenOf('a1', 'admin') }).then(
      () => '',
      (error: Error) => error.message,
    );
    await clock.settleFor(200);
    return answer;
  };
  const maintain = (node: string, service: string, durationMs: number) =>
    callLeader(system, 'agent.maintenance', { node, service, enable: true, reason: 'work', durationMs });
  const isMaintained = () => host.api!.local.checks().some(({ type }) => type === 'maintenance');
  const listed = async () => (await callLeader(system, 'maintenance.list', { node: 'a1' })).rows;
  return {
    system,
    clock,
    devices,
    host,
    asRoot,
    maintain,
    isMaintained,
    listed,
    told: () => Object.fromEntries(told),
  };
}

export function silenceOf(id: string, match: Partial<SilenceMatch> = {}, more: Partial<SilenceDraft> = {}) {
  const all = { node: 'a1', service: '', check: '', tag: '', labels: {}, ...match };
  return {
    silence: {
      id,
      by: 'root',
      reason: 'work',
      match: all,
      startWallMs: null,
      durationMs: hourMs,
      recurring: null,
      ...more,
    },
  };
}
