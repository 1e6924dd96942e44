/**
 * Sends gossip pings from separate sockets, outside of the gossip layer. These pings change no member list,
 * and Serf and Consul agents answer them too.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { isIPv6, type Socket } from 'node:net';
import { nonceBytes, type Seal } from '../../../proto/gossip/encryption.ts';
import { encodeMessage } from '../../../proto/gossip/memberlist-codec.ts';
import { memberlistStructs } from '../../../proto/gossip/messages.ts';
import { type DecryptOptions, decodePacket, encodePacket } from '../../../proto/gossip/packet.ts';
import { encodeStream, StreamDecoder } from '../../../proto/gossip/stream.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { connectTo, sendTo } from '../../../proto/runtime/network/sockets.ts';
import { codeOf } from '../../../proto/schema/doctor-finding.ts';
import { udpSocketFor } from '../../gossip/runtime/udp-socket.ts';

export interface PingOptions extends DecryptOptions {
  /**
   * The source address of UDP pings. It is the address that gossip binds, because a firewall may accept only
   * that address.
   */
  readonly localHost: string;
  /** Only the member with this name answers. Default: any member at the address. */
  readonly name?: string;
}

export type TcpResult =
  'ok' | 'refused' | 'unreachable' | 'wrong-key' | 'no-keys' | 'not-encrypted' | 'no-ack';

const timeoutMs = 3_000;
/** Interval at which a UDP ping is resent, so that a single lost packet is not reported as a fault. */
const resendMs = 500;
const pingOf = ({ name = '' }: PingOptions) => ({ ...memberlistStructs.ping.zero, seqNo: 1, node: name });

/**
 * Sends a UDP ping and returns whether an ack arrives. The packet is padded to the size `bytes`. For a size
 * of only a few hundred bytes, the padding is not exact.
 */
export async function pingUdp(to: Endpoint, options: PingOptions, bytes = 0): Promise<boolean> {
  const encode = (sourceNode: string) =>
    encodePacket([encodeMessage({ ...pingOf(options), sourceNode })], {
      label: options.label,
      crc: false,
      compress: false,
      seal: sealOf(options),
    });
  // Pad the packet through the sender's name. To find the packet's size without padding, encode it once with
  // 256 characters: from that length on, the MessagePack length prefix of the name has its final size.
  const packet = encode('-'.repeat(Math.max(0, bytes - encode('-'.repeat(256)).length + 256)));
  const socket = udpSocketFor(to.host);
  const timers: NodeJS.Timeout[] = [];
  try {
    return await new Promise((resolve, reject) => {
      const send = () => sendTo(socket, to, packet);
      socket.on('error', reject).on('message', (reply) => {
        if (decodePacket(reply, options).messages.some(({ type }) => type === 'ackResp')) resolve(true);
      });
      socket.bind(0, sourceOf(to, options), () => {
        timers.push(setInterval(send, resendMs), setTimeout(resolve, timeoutMs, false));
        send();
      });
    });
  } finally {
    for (const timer of timers) clearTimeout(timer);
    socket.close();
  }
}

/**
 * Sends a TCP ping. Unlike over UDP, a member responds even to a wrong gossip key, so the result can name
 * that fault.
 */
export function pingTcp(to: Endpoint, options: PingOptions): Promise<TcpResult> {
  return connectTcp(to, async (socket) => {
    socket.write(
      encodeStream(pingOf(options), {
        sender: 'client',
        label: options.label,
        compress: false,
        seal: sealOf(options),
      }),
    );
    const decoder = new StreamDecoder('server', options);
    for await (const chunk of socket) {
      const progress = decoder.push(chunk);
      if (progress.state === 'incomplete') continue;
      if (progress.state === 'complete') return progress.message.type === 'ackResp' ? 'ok' : 'wrong-key';
      const { reason } = progress;
      return reason === 'wrong-key' || reason === 'no-keys' || reason === 'not-encrypted' ? reason : 'no-ack';
    }
    return 'no-ack';
  });
}

/**
 * Opens a TCP connection and runs `exchange` on it. By default it only tests that the port accepts a
 * connection.
 */
export async function connectTcp(
  to: Endpoint,
  exchange: (socket: Socket) => Promise<TcpResult> = async () => 'ok',
): Promise<TcpResult> {
  const socket = connectTo(to).on('error', () => {});
  const timer = setTimeout(() => socket.destroy(new Error('timeout')), timeoutMs);
  try {
    await once(socket, 'connect');
    return await exchange(socket).catch(() => 'no-ack' as const);
  } catch (error) {
    if (codeOf(error) === 'EMFILE') throw error;
    return codeOf(error) === 'ECONNREFUSED' ? 'refused' : 'unreachable';
  } finally {
    clearTimeout(timer);
    socket.destroy();
  }
}

function sourceOf({ host }: Endpoint, { localHost }: PingOptions): string {
  if (isIPv6(host) === isIPv6(localHost)) return localHost;
  return isIPv6(host) ? '::' : '0.0.0.0';
}

export function sealOf({ keys: [key] }: DecryptOptions): Seal | null {
  return key === undefined ? null : { key, nonce: randomBytes(nonceBytes) };
}
