/**
 * Floods by a client that speaks RPC with the certificate and the token of an enrolled host, and by a caller
 * of a cron URL.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { isExpected } from '../../../proto/errors.ts';
import { connectRpc, makeRpcHost } from '../../../proto/rpc/client.ts';
import { serverNameOf, tlsNetwork } from '../../../proto/rpc/tls.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import type { JournalRecord } from '../../../proto/schema/journal.ts';
import { type Flood, type Host, type Hosts, ports } from './flood.ts';

const read = ({ home }: Host, file: string) => readFileSync(`${home}/${file}`, 'utf8').trim();

/** Connects to the server with the files of the client agent. */
export async function connectAsClient({ client, server }: Hosts) {
  const enrolled = (file: string) => read(client, `data/enrollment/${file}`);
  const headers = { 'X-Consul-Token': enrolled('agent.token') };
  const response = await fetch(`http://${server.address}:${ports.http}/v1/catalog/node/${client.name}`, {
    headers,
  });
  const { Node } = (await response.json()) as { Node: { ID: string } };
  const names = { node: client.name, nodeId: Node.ID };
  const material = {
    ca: enrolled('ca.pem'),
    cert: enrolled('cert.pem'),
    key: enrolled('key.pem'),
    verifyIncoming: true,
    verifyOutgoing: true,
    verifyServerHostname: true,
    serverNames: [serverNameOf('dc1')],
    minVersion: 'TLSv1.2',
    ciphers: '',
  } as const;
  const host = makeRpcHost({
    clock: hostClock(),
    random: hostRandom(),
    network: tlsNetwork(() => material),
    identity: () => ({ ...names, kind: 'agent', clusterId: '' }),
    keys: () => [Buffer.from(enrolled('gossip.key'), 'base64')],
    ownToken: () => headers['X-Consul-Token'],
    onBug: (error) => console.error(error),
  });
  const identity = { ...names, address: client.address, datacenter: 'dc1', taggedAddresses: {}, meta: {} };
  return { rpc: await connectRpc({ host: server.address, port: ports.rpc }, host), identity };
}

/**
 * Repeats a delivery of `count` records without a pause, each time with a new journal id. `recordOf` gets a
 * number that rises.
 */
function deliveries(count: number, recordOf: (serial: number) => object): Flood {
  return {
    target: 'server',
    start: async (_, hosts) => {
      const { rpc, identity } = await connectAsClient(hosts);
      for (let serial = 0; ; serial += count) {
        const records = Array.from({ length: count }, (_, at) => ({
          ...recordOf(serial + at),
          revision: at + 1,
          observedAtWallMs: Date.now(),
        })) as JournalRecord[];
        await rpc
          .call('journal.deliver', { identity, journalId: `flood-${serial}`, records })
          .catch((error: unknown) => {
            // Any other error means that the flood does not reach the limits.
            const refusals = ['RATE_LIMITED', 'BAD_REQUEST', 'TOO_LARGE', 'BUSY', 'TIMEOUT'];
            if (!isExpected(error) || !refusals.includes(error.code)) throw error;
          });
      }
    },
  };
}

async function pingCronJob(server: Host, hosts: Hosts): Promise<void> {
  const { rpc } = await connectAsClient(hosts);
  const token = read(server, 'etc/operator.token');
  const definitions = [{ kind: 'cron_jobs' as const, source: '{"name":"backup","every":"24h"}' }];
  await rpc.call('fleet.put', { definitions, prune: false, dryRun: false, by: '' }, { token });
  const { secrets } = await rpc.call('cron.secrets', {}, { token });
  const url = `http://${server.address}:${ports.http}/v1/ping/${secrets[0]![1]}`;
  const caller = async () => {
    for (let serial = 0; ; serial++) {
      const response = await fetch(`${url}/${serial % 2}`, { method: 'POST', body: 'x'.repeat(2_000) });
      await response.text();
      if (response.status !== 200 && !response.headers.has('Retry-After'))
        throw new Error(`status ${response.status}`);
      await pause(1);
    }
  };
  await Promise.all(Array.from({ length: 4 }, caller));
}

export const floodsWithCredentials: Readonly<Record<string, Flood>> = {
  'host-events': deliveries(256, (serial) => ({
    kind: 'check.status',
    check: 'flood',
    status: serial % 2 ? 'critical' : 'passing',
    output: '',
    cause: 'check',
  })),
  'cron-url': { target: 'server', start: pingCronJob },
};
