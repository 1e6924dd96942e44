/**
 * Tests whether other hosts can reach this host, for `rollcall doctor` and `rollcall enroll`. Outgoing
 * connections work even behind NAT or a firewall, so the test asks servers to connect to this host.
 */

import { randomUUID } from 'node:crypto';
import { isIP } from 'node:net';
import { messageOf } from '../../../proto/errors.ts';
import { labelOf } from '../../../proto/gossip/label.ts';
import { parseAddress } from '../../../proto/parse/address.ts';
import { connectRpc, makeRpcHost } from '../../../proto/rpc/client.ts';
import { tlsNetwork } from '../../../proto/rpc/tls.ts';
import { closing } from '../../../proto/runtime/closing.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { hostRandom } from '../../../proto/runtime/host-random.ts';
import { codeOf, critical, passing, type Result, skipped } from '../../../proto/schema/doctor-finding.ts';
import type { OpenPorts } from '../../../proto/schema/rpc/liveness.ts';
import { remoteAgentAdvice } from '../../../proto/wording/remote-advice.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { readTlsMaterial } from '../../config/sources/certificate-files.ts';
import type { ReadText } from '../../config/sources/files.ts';
import { thisHost } from '../../config/sources/host-addresses.ts';
import { readGreeting } from '../../link/enrollment/connect.ts';
import { testWithPortLock } from '../host/port-lock.ts';
import { whileAnsweringPings } from './ping-responder.ts';

export interface ReachabilityTest {
  readonly config: AgentConfig;
  /** The gossip keys, the primary key first. */
  readonly keys: readonly Uint8Array[];
  /** The secret of the agent's token. */
  readonly token: string | undefined;
  /** RPC addresses of other servers, `HOST:PORT`. */
  readonly servers: readonly string[];
  /** Reads the certificate files. Default: from the disk. */
  readonly read?: ReadText;
  /**
   * Whether the agent is running. If it is not, this process listens on the agent's ports during the test.
   */
  readonly isAgentRunning: boolean;
}

/**
 * Maximum number of servers that are asked to run the test. Several are asked because each may be in a
 * different network.
 */
const serversMax = 5;
const timeoutMs = 8_000;

/** Runs the reachability test. Never rejects. The result is `skipped` if no server could run the test. */
export async function examineReachability(test: ReachabilityTest): Promise<Result> {
  const { config, keys, isAgentRunning } = test;
  if (test.servers.length === 0) return skipped('There is no other server that could connect to this host.');
  if (config.bind.port === 0) return skipped('The gossip port is not fixed.');
  const name = isAgentRunning ? config.nodeName : `test-${randomUUID()}`;
  const options = { keys, label: labelOf(config.gossipLabel), localHost: config.bind.host, name };
  try {
    const ask = () => askServers(test, name);
    const answers = await (isAgentRunning
      ? ask()
      : testWithPortLock(config, () => whileAnsweringPings(config, options, ask)));
    return answers === null ? notTested('its ports are in use') : await judge(test, answers);
  } catch (error) {
    return notTested(codeOf(error) === 'EADDRINUSE' ? 'its ports are in use' : messageOf(error));
  }
}

type Answer = { readonly server: string; readonly address: string; readonly open: OpenPorts };

/** Asks the servers to test this host's ports, and returns their answers. Rejects if no server answers. */
async function askServers({ config, keys, token, servers, read }: ReachabilityTest, name: string) {
  const { nodeName: node, advertise, bind, ports } = config;
  const material = config.tls && (await readTlsMaterial(config.tls, config.datacenter, read));
  const rpcHost = makeRpcHost({
    clock: hostClock(),
    random: hostRandom(),
    network: tlsNetwork(() => material),
    // Send no node id, because a server would mistake this connection for the agent's permanent connection.
    identity: () => ({ kind: 'agent', nodeId: '', node, clusterId: '' }),
    keys: () => keys,
    ownToken: () => token,
    onBug: () => {},
  });
  const rpcPort = config.server && ports.server > 0 ? ports.server : null;
  const target = { name, host: advertise.host, gossipPort: advertise.port || bind.port, rpcPort };
  const ask = async (address: string): Promise<Answer> => {
    await using connection = closing(await connectRpc(parseAddress(address, 8300), rpcHost));
    const open = await connection.call('node.testPorts', { node, target }, { timeoutMs });
    return { server: connection.peer.node, address, open };
  };
  const results = await Promise.allSettled(servers.slice(0, serversMax).map(ask));
  const answers = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  if (answers.length === 0) throw (results[0] as PromiseRejectedResult).reason;
  return answers;
}

async function judge({ config }: ReachabilityTest, answers: readonly Answer[]): Promise<Result> {
  const { advertise, bind, ports } = config;
  const gossipPort = advertise.port || bind.port;
  const portNames = {
    gossipTcp: `TCP port ${gossipPort}`,
    gossipUdp: `UDP port ${gossipPort}`,
    rpc: `TCP port ${ports.server}`,
  };
  const closed = (Object.keys(portNames) as Array<keyof OpenPorts>).filter((port) =>
    answers.some(({ open }) => !open[port]),
  );
  const namesOf = (some: readonly Answer[]) => some.map(({ server }) => server).join(', ');
  if (closed.length === 0)
    return passing(`This host can be reached at ${advertise.host} from ${namesOf(answers)}.`);
  const failing = answers.filter(({ open }) => closed.some((port) => !open[port]));
  const closedNames = closed.map((port) => portNames[port]).join(', ');
  const translated = await addressBehindNat(config, failing[0]!.address);
  const open = `Open ${closedNames} for the other hosts in the firewalls of this host and of its network, or choose another address with advertise_addr (\`rollcall enroll --advertise\`).`;
  // A server cannot be a remote agent.
  const forNat = config.server
    ? 'A server behind NAT needs a VPN, or these ports forwarded to it; see docs/reference/networks.md.'
    : remoteAgentAdvice;
  return critical(
    `Other hosts cannot reach this host: ${namesOf(failing)} got no answer from ${advertise.host} on ${closedNames}. ${consequenceOf(closed)}`,
    translated === undefined
      ? `${open} ${forNat}`
      : `This host is behind NAT: its packets arrive from ${translated}. ${forNat} If you forward these ports to this host, advertise ${translated}.`,
  );
}

/**
 * Detects NAT. Returns the source address that the server sees for this host, if the host neither has nor
 * advertises that address. Only servers of a cluster that uses join tokens report the source address.
 */
async function addressBehindNat(
  { advertise, enrollment }: AgentConfig,
  server: string,
): Promise<string | undefined> {
  const greeting = enrollment && (await readGreeting(server).catch(() => null));
  const seen = greeting?.seenAddress.replace(/^::ffff:/, '') ?? '';
  const own = [advertise.host, ...thisHost().addresses.map(({ address }) => address)];
  return isIP(seen) === 0 || own.includes(seen) ? undefined : seen;
}

function consequenceOf(closed: ReadonlyArray<keyof OpenPorts>): string {
  if (closed.includes('rpc'))
    return 'Client agents cannot use this server, and it may be missing from the quorum.';
  if (closed.length === 2)
    return 'Its checks are still recorded, but it gets the warning _agent_reachability, and gossip may consider it failed while it runs.';
  return closed.includes('gossipUdp')
    ? 'It misses gossip, so it learns late of other members and may not answer a key rotation.'
    : 'Members cannot join through it, and a few lost packets are enough to make it seem failed.';
}

function notTested(reason: string): Result {
  return skipped(`It was not tested whether other hosts can reach this host: ${reason}.`);
}
