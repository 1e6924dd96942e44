/**
 * What the writer of the fixtures and their test share: how they talk to a host, and which content they
 * compare.
 */
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { EnrolledHost } from '../e2e/enrolled-hosts.ts';
import type { Ports } from '../launcher/host.ts';

/**
 * The file `expected.json` of a release. Later releases may add keys to it, but must be able to read the
 * older files.
 */
export interface Expected {
  /** The folder and the ports that each host had, which its files name. */
  readonly hosts: Readonly<Record<'server' | 'client', { readonly home: string; readonly ports: Ports }>>;
  readonly content: Awaited<ReturnType<typeof contentOf>>;
  /** The event log when the server was stopped. */
  readonly events: readonly HealthEvent[];
}

/**
 * Sends a request with the token of the host's administrator, and resolves with the JSON of the response.
 * Rejects if it fails.
 */
export async function request<Body>(
  host: EnrolledHost,
  method: string,
  path: string,
  body?: unknown,
): Promise<Body> {
  const token = host.read(host.name === 'client' ? 'etc/admin.token' : 'etc/operator.token');
  const response = await fetch(`http://127.0.0.1:${host.ports.http}/v1/${path}`, {
    method,
    headers: { 'X-Consul-Token': token },
    body: body === undefined ? null : JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
  return text === '' ? (null as Body) : JSON.parse(text);
}

export function eventsOf(server: EnrolledHost): Promise<HealthEvent[]> {
  return request(server, 'GET', 'events?after=0&limit=1000');
}

/**
 * Reads what operators have stored in the cluster. It leaves out indexes and times, which a restore changes.
 */
export async function contentOf(server: EnrolledHost) {
  const rows = async (path: string, ...keys: string[]) => {
    const found = await request<Array<Record<string, unknown>>>(server, 'GET', path);
    const picked = found.map((row) => Object.fromEntries(keys.map((key) => [key, row[key]])));
    return picked.sort((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b), 'en'));
  };
  return {
    keys: await rows('kv/?recurse', 'Key', 'Value', 'Flags'),
    instances: await rows('catalog/service/printing', 'Node', 'Address', 'ServicePort', 'ServiceTags'),
    checks: await rows('health/checks/printing', 'Node', 'CheckID', 'Status', 'Output'),
    policies: (await rows('acl/policies', 'Name', 'ID')).filter(({ Name }) => `${Name}`.startsWith('reader')),
    tokens: (await rows('acl/tokens', 'Description', 'SecretID')).filter(
      ({ Description }) => Description === 'reader',
    ),
    silences: await rows('silences', 'ID', 'Reason', 'Match'),
    cursors: await rows('events/cursors', 'Name'),
    cronJobs: await rows('cron-jobs', 'Name'),
    targets: await rows('targets', 'Name'),
  };
}
