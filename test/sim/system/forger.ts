import { textToIp } from '../../../agent/gossip/core/members/addresses.ts';
import { encodeMeta, localProtocolVersions } from '../../../agent/gossip/core/members/local-node.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { noLabel } from '../../../proto/gossip/label.ts';
import { encodeMessage } from '../../../proto/gossip/memberlist-codec.ts';
import type { Alive, PacketMessage } from '../../../proto/gossip/messages.ts';
import { decodePacket, encodePacket } from '../../../proto/gossip/packet.ts';
import { encodeStream } from '../../../proto/gossip/stream.ts';
import { until } from '../../server/cluster.ts';
import { WholeSystem } from './cluster.ts';
import { gossipKey, startEnrolled } from './enrollment.ts';

export const forger = { host: '10.9.9.9', port: 8301 };
export const notify = { receivers: [{ type: 'webhook', name: 'steady', url: 'https://example.com' }] };
export const options = {
  label: noLabel,
  crc: false,
  sender: 'server',
  compress: false,
  seal: { key: gossipKey, version: 1, nonce: new Uint8Array(12) },
} as const;

export function alive(node: string, tags: Record<string, string>, incarnation = 1, at = forger): Alive {
  return {
    type: 'alive',
    node,
    incarnation,
    addr: textToIp(at.host),
    port: at.port,
    meta: encodeMeta(tags),
    vsn: localProtocolVersions,
  };
}

export const times = <T>(length: number, make: (n: number) => T) => Array.from({ length }, (_, n) => make(n));

/** The forger answers every ping that it receives, and every push/pull with `listed`. */
export async function startCluster({ servers = 1, agents = 1, file = {}, hasReceiver = false } = {}) {
  const system = await WholeSystem.create({ seed: 'forged gossip', servers, agents });
  const settle = (ms: number) => system.clock.settleFor(ms);
  const wait = <T>(promise: Promise<T>) => until({ settle }, promise);
  const ended: unknown[] = [];
  system.onEnd = (_, error) => void ended.push(error);
  await startEnrolled(system, {
    fileOf: ({ isServer }) => ({ ...file, ...(isServer && hasReceiver && { notify }) }),
  });
  await settle(10_000);
  const send = (host: string, messages: PacketMessage[]) =>
    system.network.send(forger, { host, port: 8301 }, encodePacket(messages.map(encodeMessage), options));
  const listed: Alive[] = [];
  const stopAnswering = system.network.listen(forger, {
    receivePacket(from, packet) {
      for (const message of decodePacket(packet, { label: noLabel, keys: [gossipKey] }).messages)
        if (message.type === 'ping')
          send(from.host, [{ type: 'ackResp', seqNo: message.seqNo, payload: null }]);
    },
    acceptStream: () => ({
      fail() {},
      receive() {
        const nodes = listed.map((each) => ({ ...each, name: each.node, state: 'alive' as const }));
        return {
          done: true,
          reply: encodeStream({ type: 'pushPull', join: false, nodes, userState: new Uint8Array() }, options),
        };
      },
    }),
  });
  const tell = (...messages: PacketMessage[]) => {
    for (const { host } of system.hosts) send(host.site, messages);
  };
  const rpc = () => system.leader!.api!.rpc;
  const read = async (of: 'node' | 'nodeChecks', node: string) =>
    (await wait(rpc().call('catalog.query', { query: { of, node }, mode: 'default', maxStaleMs: null })))
      .rows;
  const stateOf = async (node: string) => (await read('node', node)).nodes[0]?.state;
  const checkOf = async (node: string, id: string) =>
    (await read('nodeChecks', node)).checks.find((each) => each.id === id);
  const events = async (kind: string) =>
    (
      await wait(
        rpc().call('events.search', { filter: everyEvent, text: '', after: 0, before: null, limit: 1_000 }),
      )
    ).events
      .map(({ event }) => event)
      .reverse()
      .filter(({ Kind }) => Kind === kind);
  return {
    system,
    agent: system.clients[0]!,
    ended,
    listed,
    stopAnswering,
    settle,
    wait,
    tell,
    rpc,
    stateOf,
    checkOf,
    events,
    told: () => system.receivers.arrivals.map(({ notification }) => notification.kind),
  };
}
