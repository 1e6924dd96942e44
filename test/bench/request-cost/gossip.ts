/** The most expensive exchanges of member lists (push/pull) that we know for a host with the gossip key. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { encodeMeta, localProtocolVersions } from '../../../agent/gossip/core/members/local-node.ts';
import { type PushNodeState, serfStructs } from '../../../proto/gossip/messages.ts';
import { encodeSerf } from '../../../proto/gossip/serf/serf-codec.ts';
import { encodeStream } from '../../../proto/gossip/stream.ts';
import { streamLimits } from '../../../proto/gossip/stream-body.ts';
import { call, hosts } from '../floods/cluster.ts';
import { ports } from '../floods/flood.ts';
import { listOf, printBlock } from './meter.ts';

const empty: Uint8Array = new Uint8Array(0);

export async function measureGossip(): Promise<void> {
  console.log('\nGossip: longest block of the main thread in ms of CPU time (target 100)');
  const [{ Tags }] = JSON.parse(await call(hosts.server, 'GET', '/v1/agent/members'));
  const serverOf = (name: string, serial: number): PushNodeState => ({
    name,
    addr: Uint8Array.from(hosts.latecomer.address.split('.'), Number),
    port: ports.gossip,
    incarnation: serial + 2,
    meta: encodeMeta({ ...Tags, id: `${serial}` }),
    state: 'alive',
    vsn: localProtocolVersions,
  });
  const events = listOf(30_000, (at) => ({ name: `e${at}`, payload: empty }));
  const state = encodeSerf({ ...serfStructs['serf.pushPull'].zero, events: [{ ltime: 100, events }] });
  const { nodesMax } = streamLimits;
  await printBlock('user events', () => pushPull([], state));
  await printBlock('new servers', () => pushPull(listOf(nodesMax, (at) => serverOf(`m${at}`, at))));
  await printBlock('changes of one server', () => pushPull(listOf(nodesMax, (at) => serverOf('m0', at))));
}

async function pushPull(nodes: PushNodeState[], userState = empty): Promise<void> {
  const key = Buffer.from(readFileSync(`${hosts.client.home}/data/enrollment/gossip.key`, 'utf8'), 'base64');
  const bytes = encodeStream(
    { type: 'pushPull', join: false, nodes, userState },
    { sender: 'client', label: empty, compress: false, seal: { key, nonce: randomBytes(12) } },
  );
  const socket = connect(ports.gossip, hosts.server.address);
  socket.write(bytes);
  await once(socket, 'data', { signal: AbortSignal.timeout(30_000) });
  socket.destroy();
  // The main thread gets the changes after the response.
  await pause(2_000);
}
