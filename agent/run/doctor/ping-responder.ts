/**
 * Listens on the ports of an agent that is not running and answers test pings, so that a server can test
 * those ports.
 */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { encodeMessage } from '../../../proto/gossip/memberlist-codec.ts';
import { memberlistStructs, type StreamMessage } from '../../../proto/gossip/messages.ts';
import { decodePacket, encodePacket } from '../../../proto/gossip/packet.ts';
import { encodeStream, StreamDecoder } from '../../../proto/gossip/stream.ts';
import { ConnectionBudget } from '../../../proto/runtime/listeners/connection-budget.ts';
import { sendTo } from '../../../proto/runtime/network/sockets.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { udpSocketFor } from '../../gossip/runtime/udp-socket.ts';
import { type PingOptions, sealOf } from './ping.ts';

/** Limits for incoming TCP connections. They are generous, because a ping is smaller than 1 KiB. */
const limits = { connectionsMax: 64, bytesMax: 1024 * 1024 };

/**
 * Opens the agent's ports and answers pings on them while the callback runs. Only pings addressed to
 * `options.name` get an ack, so that other gossip members never mistake this process for the agent. Rejects
 * with the error of Node.js, such as EADDRINUSE, if a port cannot be opened.
 */
export async function whileAnsweringPings<T>(
  { bind, server, ports }: Pick<AgentConfig, 'bind' | 'server' | 'ports'>,
  options: PingOptions,
  work: () => Promise<T>,
): Promise<T> {
  const framing = () => ({ label: options.label, compress: false, seal: sealOf(options) });
  const ackFor = (message: StreamMessage | { readonly type: string }) =>
    'node' in message && message.type === 'ping' && message.node === options.name
      ? { ...memberlistStructs.ackResp.zero, seqNo: message.seqNo }
      : null;
  const udp = udpSocketFor(bind.host).on('message', (packet, from) => {
    const ack = decodePacket(packet, options).messages.map(ackFor).find(Boolean);
    if (!ack) return;
    const reply = encodePacket([encodeMessage(ack)], { ...framing(), crc: false });
    sendTo(udp, { host: from.address, port: from.port }, reply);
  });
  const budget = new ConnectionBudget(
    () => limits,
    () => {},
  );
  const tcp = createServer((socket) => {
    const decoder = new StreamDecoder('client', options);
    const budgeted = budget.add(socket);
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => {
      budgeted.hold(chunk.length);
      const progress = decoder.push(chunk);
      if (progress.state === 'incomplete') return;
      const ack = progress.state === 'complete' ? ackFor(progress.message) : null;
      if (ack === null) socket.destroy();
      else socket.end(encodeStream(ack, { ...framing(), sender: 'server' }));
    });
  });
  const rpc = createServer((socket) => socket.destroy());
  try {
    await new Promise<void>((resolve, reject) => udp.on('error', reject).bind(bind.port, bind.host, resolve));
    await once(tcp.listen(bind), 'listening');
    if (server) await once(rpc.listen({ host: bind.host, port: ports.server }), 'listening');
    return await work();
  } finally {
    budget.closeAll();
    for (const listener of [udp, tcp, rpc]) listener.close();
  }
}
