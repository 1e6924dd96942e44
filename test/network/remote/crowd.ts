/**
 * Many remote hosts in one process. They enroll, connect and ping as agents do, but have no checks, and after
 * a lost connection all try again at the same moment. Prints each second how many are connected. Arguments: a
 * join token, and the number of hosts.
 */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { findRemoteCluster, requestEnrollment } from '../../../agent/cli/enrollment/ask-servers.ts';
import { selfSign } from '../../../agent/link/enrollment/x509.ts';
import { hashSecret } from '../../../proto/acl/secret.ts';
import { parseJoinToken } from '../../../proto/enrollment/join-token.ts';
import { RemoteDialer } from '../../../proto/remote/dialer.ts';
import { makeRpcHost, RpcConnection } from '../../../proto/rpc/client.ts';
import { handshake } from '../../../proto/rpc/handshake/handshake.ts';
import { tcp } from '../../../proto/rpc/tcp.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';

const [token, count] = [parseJoinToken(process.argv[2]!), Number(process.argv[3])];
const dialer = new RemoteDialer(null);
const cluster = await findRemoteCluster(token, dialer, 60_000);
let [enrolled, connected] = [0, 0];
setInterval(() => console.log(`connected ${connected}`), 1_000);

async function enroll(node: string): Promise<void> {
  const key = String(
    generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }),
  );
  const secret = randomUUID();
  const secretHashes = {
    agent: hashSecret(secret),
    dns: hashSecret(randomUUID()),
    admin: hashSecret(randomUUID()),
  };
  const request = {
    host: { node, role: 'remote' as const, secretHashes },
    secret: token.secret,
    clusterId: '',
  };
  const answer = await requestEnrollment(cluster, { key, cert: await selfSign(key) }, request, 120_000);
  if (answer.outcome !== 'grantedRemote') throw new Error(JSON.stringify(answer));
  void stayConnected(node, secret, { ca: cluster.ca, cert: answer.certificate, key });
}

async function stayConnected(
  node: string,
  secret: string,
  credentials: { ca: string; cert: string; key: string },
) {
  const names = { node, nodeId: randomUUID() };
  const settings = { remote: { failedAfterMs: 60_000, sleeps: false } };
  const identity = {
    ...names,
    address: '192.168.1.2',
    datacenter: 'dc1',
    taggedAddresses: {},
    meta: {},
    settings,
  };
  const host = makeRpcHost({
    clock: hostClock(),
    random: hostRandom(),
    network: tcp,
    identity: () => ({ ...names, kind: 'agent', clusterId: '' }),
    ownToken: () => secret,
    handlers: { calls: { 'agent.token': async () => ({ secret }) } },
    onBug: (error) => console.error(error),
  });
  const rows = { identity, journalId: node, revision: 0 };
  for (let isRegistered = false; ;) {
    let rpc: RpcConnection | undefined;
    try {
      const stream = await dialer.dial(token.servers[0]!, credentials);
      rpc = new RpcConnection(stream, 'caller', await handshake(stream, 'caller', host), host);
      if (isRegistered) await rpc.call('journal.digest', { ...rows, digest: '' });
      else await rpc.call('journal.compare', { ...rows, services: [], checks: [] });
      isRegistered = true;
      connected += 1;
      const pings = setInterval(() => void rpc!.call('remote.ping', { urls: 0 }).catch(() => {}), 10_000);
      await rpc.closed;
      clearInterval(pings);
      connected -= 1;
    } catch (error) {
      console.log(String(error));
      void rpc?.close();
      await pause(Math.random() * 10_000);
    }
  }
}

const enrollers = Array.from({ length: 40 }, async () => {
  while (enrolled < count) await enroll(`host-${++enrolled}`);
});
await Promise.all(enrollers);
