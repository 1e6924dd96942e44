/**
 * Fills a server. The usual size has 200 hosts with 10 checks, 200 websites, 100 cron jobs, 20 receivers with a
 * route each, 50 silences, 2,000 keys, 100 tokens, 20,000 events, 115 failing checks, 500 checks in a file, and a
 * year of uptime. Consul gets the hosts, the keys, the tokens and the file.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { Server } from './server.ts';
import { withYearOfUptime } from './year.ts';

/** The websites, the receivers and the checks of the files request this. `run.ts` answers there. */
export const webPort = 19_990;
export const webUrl = `http://127.0.0.1:${webPort}`;

export function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, number) => number);
}

export async function forEach(count: number, work: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const worker = async () => {
    while (next < count) await work(next++);
  };
  await Promise.all(numbers(32).map(worker));
}

function hostOf(host: number, scale: number) {
  const NodeMeta = { rack: `r${host % 50}`, team: `team-${host % (20 * scale)}` };
  return { Node: `host-${host}`, Address: `10.1.${host >> 8}.${host & 255}`, NodeMeta };
}

/** The first nine checks of a host belong to its three instances. */
function checkOf(number: number, Status: string) {
  const Output = `HTTP GET /health: ${Status === 'passing' ? '200 OK' : '503 Unavailable'} `.padEnd(100, 'x');
  const ServiceID = number < 9 ? `s${number % 3}` : '';
  return { CheckID: `check-${number}`, Name: `Check ${number}`, ServiceID, Status, Output };
}

export function statusChange(host: number, checks: readonly number[], status: string, scale: number): object {
  return {
    ...hostOf(host, scale),
    SkipNodeUpdate: true,
    Checks: checks.map((each) => checkOf(each, status)),
  };
}

export function websiteOf(name: string): object {
  return { name, checks: [{ id: 'home', http: `${webUrl}/${name}`, interval: '2m' }] };
}

export function definitionsOf(scale: number) {
  const teams = numbers(20 * scale).map((number) => `team-${number}`);
  return {
    targets: numbers(200 * scale).map((number) => websiteOf(`website-${number}`)),
    cron_jobs: numbers(100 * scale).map((number) => ({ name: `job-${number}`, every: '7d', grace: '1h' })),
    notify: {
      receivers: teams.map((name) => ({
        name,
        type: 'webhook',
        url: `${webUrl}/${name}`,
        default: name === 'team-0',
      })),
      routes: teams.map((team) => ({ receiver: team, match: { meta: { team } } })),
    },
    status_page: {
      title: 'Status',
      groups: [
        { name: 'All', services: numbers(5 * scale).map((number) => ({ node: `website-${number}` })) },
      ],
    },
  };
}

/** Writes `checks.json`, the same as `checks.yaml` and `aliases.yaml`, and `definitions.yaml`. */
export function writeFiles({ home }: Server, scale: number): void {
  const defaults = { interval: '1h', timeout: '5s', method: 'GET' };
  const own = numbers(500 * scale).map((n) => ({ id: `own-${n}`, name: `Own ${n}`, http: `${webUrl}/${n}` }));
  const checks = own.map((check) => ({ ...defaults, ...check }));
  const merging = own.map((check, at) => {
    const merged = at === 0 ? `&defaults ${JSON.stringify(defaults)}` : '*defaults';
    return `  - <<: ${merged}\n${stringify(check).replace(/^(?=.)/gm, '    ')}`;
  });
  writeFileSync(join(home, 'checks.json'), JSON.stringify({ checks }, null, 2));
  writeFileSync(join(home, 'checks.yaml'), stringify({ checks }));
  writeFileSync(join(home, 'aliases.yaml'), `checks:\n${merging.join('')}`);
  writeFileSync(join(home, 'definitions.yaml'), stringify(definitionsOf(scale)));
}

export async function fill(server: Server, scale: number): Promise<void> {
  const hosts = 200 * scale;
  const put = (path: string, body: unknown) => server.call('PUT', path, body);
  await forEach(hosts * 3, (instance) => {
    const [host, slot] = [Math.floor(instance / 3), instance % 3];
    const Service = { ID: `s${slot}`, Service: `service-${instance % (40 * scale)}`, Port: 8_080 + slot };
    const Checks = numbers(10).flatMap((each) => (each % 3 === slot ? checkOf(each, 'passing') : []));
    return put('/v1/catalog/register', { ...hostOf(host, scale), Service, Checks });
  });
  await forEach(2_000 * scale, (key) => put(`/v1/kv/app-${key % (20 * scale)}/key-${key}`, `value ${key}`));
  await put('/v1/acl/policy', { Name: 'reader', Rules: 'node_prefix "" { policy = "read" }' });
  await forEach(100 * scale, () => put('/v1/acl/token', { Policies: [{ Name: 'reader' }] }));
  if (!server.isConsul) {
    await put('/v1/apply', definitionsOf(scale));
    await put('/v1/snapshot', await withYearOfUptime(await server.call('GET', '/v1/snapshot')));
    // Each check has a warning twice, which gives each host about 100 events.
    for (const status of ['warning', 'passing', 'warning', 'passing'])
      await forEach(hosts, (host) =>
        put('/v1/catalog/register', statusChange(host, numbers(10), status, scale)),
      );
    await forEach(50 * scale, (number) =>
      put('/v1/silences', { node: `host-${number * 4 + 1}`, for: '720h', reason: 'work', by: 'bench' }),
    );
  }
  await forEach(115 * scale, (host) =>
    put('/v1/catalog/register', statusChange(host, [9], 'critical', scale)),
  );
}
