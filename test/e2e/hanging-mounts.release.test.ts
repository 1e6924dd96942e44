import { readFile, writeFile } from 'node:fs/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { describeWithFuse, type FuseMount, mountFuse } from '../fuse.ts';
import { type TestAgent, TestFleet } from './agents.ts';

interface Row {
  readonly CheckID: string;
  readonly RollcallStatus: string;
  readonly Output: string;
}

/**
 * Whether the process is gone, or the kernel is ending it (`PF_EXITING` in the flags of proc_pid_stat(5)). If
 * bindfs was stopped in the middle of a request, the kernel keeps the waiting thread even after SIGKILL, and
 * the parent is not told of the end.
 */
async function hasEnded(pid: number): Promise<boolean> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => null);
  if (stat === null) return true;
  const flags = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[6]);
  return (flags & 0x4) !== 0;
}

describeWithFuse('an agent with file systems that hang', () => {
  let fleet: TestFleet;
  let mounts: FuseMount[] = [];
  const mount = async (name: string) => {
    mounts.push(await mountFuse(`${fleet.folder}/source-${name}`, `${fleet.folder}/${name}`));
    return mounts.at(-1)!;
  };
  const startClient = async (server: TestAgent, checks: readonly object[]) => {
    const config = `${fleet.folder}/checks.json`;
    await writeFile(config, JSON.stringify({ enable_local_script_checks: true, checks }));
    return fleet.start('client', ['--join', server.gossip, '--config', config]);
  };
  /** Waits until the catalog has these statuses for the client's checks, and returns their rows. */
  const untilCatalog = (server: TestAgent, statuses: Record<string, string>) =>
    fleet.until(`the catalog has ${JSON.stringify(statuses)}`, async () => {
      const all = (await server.get<Row[]>('/v1/health/node/client')) ?? [];
      const rows = all.filter(({ CheckID, RollcallStatus }) => statuses[CheckID] === RollcallStatus);
      return rows.length === Object.keys(statuses).length && rows;
    });

  beforeEach(async () => {
    fleet = await TestFleet.create();
  });

  afterEach(async () => {
    for (const each of mounts) await each.remove();
    mounts = [];
    await fleet.stop();
  });

  test('50 checks are critical and name their mount, other checks go on, and the agent stops', async () => {
    const [server] = await fleet.startServers(1);
    const kinds = (path: string) => [
      { disk: path },
      { file_age: `${path}/file`, critical: '1h' },
      { process: `${path}/program` },
      { args: [`${path}/program`] },
      { args: ['/bin/sh', `${path}/script`] },
      { args: ['/bin/true'], cwd: path },
      { args: ['true'], env: { PATH: `${path}:/bin` } },
      { args: ['/bin/sh', '-c', `ls ${path}`] },
      { tls: `127.0.0.1:${server!.ports.http}`, tls_ca_file: `${path}/ca.pem` },
      { http: `https://127.0.0.1:${server!.ports.http}`, tls_ca_file: `${path}/ca.pem` },
    ];
    const names = ['a', 'b', 'c', 'd', 'e'];
    for (const name of names) (await mount(name)).hang();
    const hanging = names.flatMap((name) =>
      kinds(`${fleet.folder}/${name}`).map((kind, at) => ({
        ...kind,
        id: `${name}-${at}`,
        interval: '2s',
        timeout: '1s',
      })),
    );
    // These wait for longer than the test runs, and are more than the checks of their kind that may run at a
    // time.
    const patient = Array.from({ length: 20 }, (_, at) => ({
      id: `patient-${at}`,
      disk: `${fleet.folder}/a/${at}`,
      interval: '1s',
      timeout: '10m',
    }));
    const healthy = { id: 'healthy', file_age: `${fleet.folder}/later`, critical: '1h', interval: '1s' };
    const checks = [...hanging, ...patient, healthy].map((check) => ({ ...check, name: check.id }));
    const client = await startClient(server!, checks);
    const rows = await untilCatalog(server!, Object.fromEntries(hanging.map(({ id }) => [id, 'critical'])));
    const unnamed = rows.filter(
      ({ CheckID, Output }) => !Output.includes(`the file system at ${fleet.folder}/${CheckID[0]} `),
    );
    expect(unnamed).toEqual([]);

    await writeFile(`${fleet.folder}/later`, '');
    mounts[1]!.resume();
    await untilCatalog(server!, { healthy: 'passing', 'b-0': 'passing', 'b-5': 'passing', 'b-7': 'passing' });
    await client.process.stop(60_000);
    expect(await client.process.ended).toBe(0);
  });

  test('a pattern follows the mounts, and a mount that hangs is a problem of its own', async () => {
    const [server] = await fleet.startServers(1);
    const idOf = (name: string) => `disks:${fleet.folder}/found-${name}`;
    const first = await mount('found-a');
    await mount('found-b');
    const keys = {
      disk: `${fleet.folder}/found-*`,
      warning: 100,
      critical: 100,
      interval: '1s',
      timeout: '3s',
    };
    await startClient(server!, [{ id: 'disks', ...keys }]);
    await untilCatalog(server!, { disks: 'passing' });

    first.hang();
    const later = await mount('found-c');
    later.hang();
    await untilCatalog(server!, { [idOf('a')]: 'critical', [idOf('c')]: 'critical', disks: 'passing' });

    first.resume();
    later.detach();
    await fleet.until('no mount has a check any more', async () => {
      const rows = await server!.get<Row[]>('/v1/health/node/client');
      return rows?.every(({ CheckID }) => !CheckID.startsWith('disks:'));
    });
  });

  test('with a data directory that hangs, changes reach the servers, and the agent stops', async () => {
    const [server] = await fleet.startServers(1);
    const data = await mount('client');
    const disk = await mount('disk');
    const keys = { disk: `${fleet.folder}/disk`, warning: 100, critical: 100, interval: '1s' };
    const client = await startClient(server!, [{ id: 'disk', name: 'disk', ...keys }]);
    await untilCatalog(server!, { disk: 'passing' });

    data.hang();
    disk.detach();
    const rows = await untilCatalog(server!, { disk: 'critical', _agent_disk: 'critical' });
    expect(rows.map(({ Output }) => Output).join()).toMatch(
      /has not responded.*was mounted before|was mounted before.*has not responded/,
    );
    const job = { Name: 'job', TTL: '1h', Status: 'passing' };
    expect(await client.fetch('PUT', '/v1/agent/check/register', job)).toMatchObject({ status: 200 });
    await untilCatalog(server!, { job: 'passing' });

    client.process.signal('SIGTERM');
    await fleet.until('the agent has ended', () => hasEnded(client.process.pid));
  });
});
