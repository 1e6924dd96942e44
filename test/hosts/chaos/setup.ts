/**
 * Installs the cluster of a run, with a service and a subscriber on each client host, cron jobs, and a
 * webhook.
 */
import { copyFile, mkdir, rename, writeFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { HttpServer } from '../../http/server.ts';
import { checksOf, enroll, start, waitUntilHealthy } from '../cluster.ts';
import type { Host } from '../host.ts';
import { copyPackage, currentRelease, install, previousRelease } from '../packages.ts';
import type { Router } from '../router.ts';
import { save } from './saved-run.ts';

export interface Cluster {
  readonly servers: readonly Host[];
  readonly clients: readonly Host[];
  readonly router: Router;
  /** Where the run is saved. */
  readonly folder: string;
}

/** The time between two reports of a cron job. */
export const jobIntervalMs = 10_000;
export const jobLateAfterMs = 40_000;
/** Only the last job ever stops reporting. The job `scheduled` has deadlines by the wall clock. */
export const jobs = [
  { name: 'punctual', every: '10s', grace: '30s' },
  { name: 'scheduled', cron: '* * * * *', grace: '40s' },
  { name: 'pausing', every: '10s', grace: '30s' },
];

/** Paths on a host. */
export const paths = {
  /** The check of the service passes while this file exists. */
  health: '/srv/health',
  /** systemd does not start the agent while this file exists. */
  holdAgent: '/run/hold-rollcall',
  subscriberOutput: '/root/events.ndjson',
  clockOffset: '/etc/clock-offset',
  libfaketime: '/usr/local/lib/libfaketimeMT.so.1',
};

/**
 * Installs the package, and makes a cluster with `init` and `enroll`. Resolves when all hosts are healthy.
 */
export async function setUpCluster(cluster: Cluster): Promise<void> {
  const { servers, clients } = cluster;
  const first = servers[0]!;
  await Promise.all([...servers, ...clients].map(prepareHost));
  await startWebhook(cluster);
  for (const host of clients) await startService(host);

  // A certificate of a CA is valid from five minutes before `init`. The CA of this cluster is a day old, so
  // that clocks can go back by hours.
  await first.run(
    `LD_PRELOAD=${paths.libfaketime} FAKETIME=-1d FAKETIME_DONT_FAKE_MONOTONIC=1 rollcall init`,
  );
  await start(first);
  await expect.poll(() => first.run('rollcall join-token list')).toBeDefined();
  const serverToken = await first.run('rollcall join-token create --role server');
  for (const host of servers.slice(1)) await enroll(host, serverToken);
  const clientToken = await first.run('rollcall join-token create');
  for (const host of clients) await enroll(host, clientToken);
  await waitUntilHealthy(servers, clients);
  for (const { name } of clients)
    await expect.poll(() => checksOf(first, name)).toMatchObject({ [`service:shop-${name}`]: 'passing' });

  const { SecretID } = JSON.parse(
    await first.run('rollcall acl token create --subscriber pager --format json'),
  );
  for (const host of clients) await startSubscriber(host, SecretID);
}

/**
 * Defines the cron jobs, and resolves with the URL of each, by its name. The first reports are due from now
 * on.
 */
export async function applyJobs(server: Host): Promise<Map<string, string>> {
  await server.write('/root/jobs.json', JSON.stringify({ cron_jobs: jobs }));
  const printUrls = jobs.map(({ name }) => `rollcall cron-jobs ${name}`);
  const urls = (await server.run(['rollcall apply jobs.json >&2', ...printUrls].join('\n'))).split('\n');
  return new Map(
    jobs.map(({ name }, index) => [name, `http://127.0.0.1:8500${new URL(urls[index]!).pathname}`]),
  );
}

/**
 * Makes the wall clock of the agent wrong by this many seconds. The agent notices within a second, or when it
 * starts.
 */
export async function setClockOffset(host: Host, seconds: number): Promise<void> {
  const path = `${host.disk}${paths.clockOffset}`;
  await writeFile(`${path}.new`, `${seconds < 0 ? '' : '+'}${seconds}\n`);
  await rename(`${path}.new`, path);
}

async function prepareHost(host: Host): Promise<void> {
  await install(host, 'deb', previousRelease());
  await copyPackage(host, currentRelease);
  await mkdir(`${host.disk}/usr/local/lib`, { recursive: true });
  await copyFile(process.env.ROLLCALL_CHAOS_LIBFAKETIME!, `${host.disk}${paths.libfaketime}`);
  await setClockOffset(host, 0);
  // Like a real step of the clock, an offset changes neither the monotonic clock nor the times of existing
  // files.
  const dropIn = `
    [Service]
    Environment=LD_PRELOAD=${paths.libfaketime} FAKETIME_TIMESTAMP_FILE=${paths.clockOffset} FAKETIME_CACHE_DURATION=1
    Environment=FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1
    ExecStartPre=/usr/bin/env --unset=LD_PRELOAD sh -c 'while [ -e ${paths.holdAgent} ]; do sleep 0.5; done'`;
  await host.write('/etc/systemd/system/rollcall.service.d/chaos.conf', dropIn);
  await host.run('systemctl daemon-reload');
}

async function startWebhook({ router, servers, folder }: Cluster): Promise<void> {
  const server = new HttpServer(({ body }) =>
    save(folder, 'webhook', { atMs: Date.now(), body: JSON.parse(body) }),
  );
  await router.listen(server, 80);
  // The route selects warnings too. With flap detection, most faults of a run would be hidden in a few
  // incidents that never end.
  const notify = {
    receivers: [{ name: 'ops', type: 'webhook', url: 'http://hooks.example.com/' }],
    routes: [{ receiver: 'ops', flapping: false }],
  };
  for (const host of servers) await host.write('/etc/rollcall.d/notify.json', JSON.stringify({ notify }));
}

/**
 * After a boot, the service answers before the agent starts. So its check fails only when the driver wants it
 * to.
 */
async function startService(host: Host): Promise<void> {
  const unit = `
    [Unit]
    Before=rollcall.service
    [Service]
    ExecStart=python3 -m http.server --bind 127.0.0.1 --directory /srv 8080
    ExecStartPost=sh -c 'until curl --silent http://127.0.0.1:8080/; do sleep 0.5; done'
    StandardOutput=null
    TimeoutStartSec=5min
    [Install]
    WantedBy=multi-user.target`;
  const check = { http: 'http://127.0.0.1:8080/health', interval: '2s', timeout: '10s' };
  const services = [{ name: `shop-${host.name}`, port: 8080, check }];
  await host.write(paths.health, '');
  await host.write('/etc/rollcall.d/shop.json', JSON.stringify({ services }));
  await host.write('/etc/systemd/system/shop.service', unit);
  await host.run('systemctl enable --now shop');
}

/**
 * The subscriber loses power with its host, and then continues after the last offset in its file. It adds the
 * real time to each line.
 */
async function startSubscriber(host: Host, token: string): Promise<void> {
  const script = `
    touch ${paths.subscriberOutput}
    while true; do
      after=$(grep --only-matching '"Offset":[0-9]*' ${paths.subscriberOutput} | tail --lines=1 | cut --delimiter=: --fields=2)
      rollcall events --follow --after "\${after:-0}" --format json | while IFS= read -r line; do
        echo "{\\"atMs\\":$((\${EPOCHREALTIME/./} / 1000)),\\"record\\":$line}" >>${paths.subscriberOutput}
      done
      sleep 2
    done`;
  const unit = `
    [Unit]
    After=rollcall.service
    [Service]
    Environment=ROLLCALL_HTTP_TOKEN=${token}
    ExecStart=bash /root/subscriber
    [Install]
    WantedBy=multi-user.target`;
  await host.write('/root/subscriber', script);
  await host.write('/etc/systemd/system/subscriber.service', unit);
  await host.run('systemctl enable --now subscriber');
}
