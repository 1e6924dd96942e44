/** Tests the network paths to other members: TCP, UDP, full-size packets, and the RPC port of servers. */
import { labelOf } from '../../../proto/gossip/label.ts';
import { packetBytesDefault } from '../../../proto/gossip/packet.ts';
import { formatAddress } from '../../../proto/parse/address.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { critical, passing, type Result, skipped, warning } from '../../../proto/schema/doctor-finding.ts';
import { joinNames } from '../../../proto/wording/join-names.ts';
import { remoteAgentAdvice } from '../../../proto/wording/remote-advice.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import type { Member } from '../../gossip/core/membership.ts';
import { serverAddressFromTags } from '../../gossip/runtime/member-tags.ts';
import { reachableFrom } from '../../gossip/runtime/udp-socket.ts';
import type { JoinAddress } from './dns.ts';
import { connectTcp, type PingOptions, pingTcp, pingUdp } from './ping.ts';

const targetsMax = 32;
const sameKey =
  'Set encrypt to the key of the cluster. An existing data_dir/local/gossip.keyring overrides it.';

const keyOfServers =
  'An enrolled host gets the current key from its servers by itself. If this lasts, run `rollcall doctor` on both hosts: the finding about the servers says why.';

/**
 * The message and the advice for each kind of network fault. The names of the affected gossip members are
 * appended to the message.
 */
const faults = {
  refused: ['Nothing listens on the gossip port of', 'Start the agent there, or correct the address.'],
  unreachable: [
    'Neither TCP nor UDP reaches',
    `Check that the host is up, and open this port for TCP and UDP. ${remoteAgentAdvice}`,
  ],
  'no-ack': [
    'The port is open, but pings get no response from',
    'Check that this is the gossip port, that the gossip labels are equal, and that the process is not frozen.',
  ],
  'wrong-key': ['The gossip key of this agent is rejected by', sameKey],
  'no-keys': ['This agent has no gossip key, but one is required by', sameKey],
  'not-encrypted': [
    'This agent has a gossip key, but there is none on',
    'Set the same encrypt on all agents.',
  ],
  tcp: ['UDP works, but TCP does not reach', 'Open this port for TCP in the firewall.'],
  udp: ['TCP works, but UDP pings get no response from', 'Open this port for UDP in both directions.'],
  mtu: [
    `Small UDP packets arrive, but those of ${packetBytesDefault} bytes do not reach`,
    'Set the same MTU on both ends of each link (ip link). In a tunnel, allow IP fragments and ICMP.',
  ],
  rpc: ['Gossip works, but TCP does not reach the RPC port of', 'Open this port for TCP in the firewall.'],
} as const;

interface Target {
  readonly name: string;
  readonly gossip: Endpoint;
  /** The RPC address, which only servers have. */
  readonly rpc?: Endpoint | undefined;
}

export async function examineNetwork(
  config: AgentConfig,
  keys: readonly Uint8Array[],
  members: readonly Member[],
  joins: readonly JoinAddress[],
): Promise<Result[]> {
  const all = targetsOf(config, members, joins);
  if (all.length === 0) return [skipped('There is no other member or join address to ping.')];
  const options = { keys, label: labelOf(config.gossipLabel), localHost: config.bind.host };
  const tested = await Promise.all(
    all.slice(0, targetsMax).map(async (target) => ({ ...target, fault: await faultOf(target, options) })),
  );
  const good = tested.filter(({ fault }) => fault === null).length;
  const problems = Object.entries(faults).flatMap(([kind, [message, advice]]) => {
    const names = tested
      .filter(({ fault }) => fault === kind)
      .map(({ name, gossip, rpc = gossip }) => `${name} (${formatAddress(kind === 'rpc' ? rpc : gossip)})`);
    // An unreachable member is only a warning if other members respond, because in a large fleet some host is
    // always down.
    const isMinor = good > 0 && (kind === 'refused' || kind === 'unreachable');
    const help = advice === sameKey && config.enrollment !== null ? keyOfServers : advice;
    return names.length === 0
      ? []
      : [(isMinor ? warning : critical)(`${message} ${joinNames(names)}.`, help)];
  });
  const sample = all.length > tested.length ? ` ${all.length - tested.length} more were not tested.` : '';
  const summary = `TCP and UDP (${packetBytesDefault} bytes) reach ${good} of ${tested.length} members.${sample}`;
  return good === 0 ? problems : [passing(summary), ...problems];
}

/**
 * Lists the addresses to test: servers first, then join addresses, then the other members in random order.
 */
function targetsOf(
  { advertise, bind }: AgentConfig,
  members: readonly Member[],
  joins: readonly JoinAddress[],
): Target[] {
  const known = members
    .filter(({ state }) => state !== 'left')
    .map((member) => ({
      name: member.name,
      gossip: member.address,
      rpc: serverAddressFromTags(member)?.rpc,
      order: Math.random(),
    }))
    .sort((a, b) => a.order - b.order);
  const addresses = new Set(known.map(({ gossip }) => formatAddress(gossip)));
  const unknown = joins
    .flatMap(({ endpoints }) => endpoints.map((gossip) => ({ name: 'the join address', gossip })))
    .filter(({ gossip }) => !addresses.has(formatAddress(gossip)) && reachableFrom(bind.host, gossip.host));
  return [...known.filter(({ rpc }) => rpc), ...unknown, ...known.filter(({ rpc }) => !rpc)].filter(
    ({ gossip }) => formatAddress(gossip) !== formatAddress(advertise),
  );
}

async function faultOf({ gossip, rpc }: Target, options: PingOptions): Promise<keyof typeof faults | null> {
  const tcp = await pingTcp(gossip, options);
  if (tcp === 'refused' || tcp === 'unreachable') return (await pingUdp(gossip, options)) ? 'tcp' : tcp;
  if (tcp !== 'ok') return tcp;
  if (!(await pingUdp(gossip, options, packetBytesDefault)))
    return (await pingUdp(gossip, options)) ? 'mtu' : 'udp';
  return rpc === undefined || (await connectTcp(rpc)) === 'ok' ? null : 'rpc';
}
