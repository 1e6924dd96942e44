/** Passes queries for other domains to the configured name servers (`recursors`), one after the other. */

import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { decode, encode, type Question } from 'dns-packet';
import { atEnd } from '../../../proto/runtime/closing.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { udpSocketFor } from '../../gossip/runtime/udp-socket.ts';
import type { DnsRecord, Transport } from './message.ts';
import { MessageReader, withLength } from './tcp-messages.ts';

/** Maximum number of queries that are forwarded at the same time, because each needs its own socket. */
const queriesMax = 128;
const idMax = 65_536;
const responseFlag = 0x80;

export class Recursor {
  readonly #config: () => AgentConfig;
  #queries = 0;

  constructor(config: () => AgentConfig) {
    this.#config = config;
  }

  get isUsed(): boolean {
    return this.#config().recursors.length > 0;
  }

  /**
   * Forwards a query and returns the response of the first name server that answers. The response has a
   * random id, not the id of `packet`. Returns null if no server answers, or if too many queries are in
   * progress.
   */
  async forward(packet: Uint8Array, transport: Transport): Promise<Uint8Array | null> {
    const { recursors, dns } = this.#config();
    if (this.#queries >= queriesMax) return null;
    this.#queries++;
    try {
      // Use a random id and a new source port, so that an attacker cannot guess both and forge a response.
      const query = Buffer.from(packet);
      query.writeUInt16BE(randomInt(idMax), 0);
      const ask = transport === 'udp' ? askByUdp : askByTcp;
      for (const server of recursors) {
        const signal = AbortSignal.timeout(dns.recursorTimeoutMs);
        const response = await ask(server, query, signal).catch(() => null);
        if (response !== null) return response;
      }
      return null;
    } finally {
      this.#queries--;
    }
  }

  /**
   * Resolves a name through the recursors, and returns its A, AAAA and CNAME records. Returns no records if
   * no name server answers.
   */
  async resolve(name: string, type: string): Promise<DnsRecord[]> {
    if (!this.isUsed) return [];
    const questions = [{ name, type: type === 'ANY' ? 'A' : type }] as Question[];
    const packet = encode({ type: 'query', id: 0, flags: 0x0100, questions });
    const response = await this.forward(packet, 'udp');
    if (response === null) return [];
    try {
      const { answers = [] } = decode(Buffer.from(response));
      return answers.filter((record) => ['A', 'AAAA', 'CNAME'].includes(record.type)) as DnsRecord[];
    } catch {
      return [];
    }
  }
}

/** Sends a query over UDP. The socket is connected, so that it only receives packets from this server. */
async function askByUdp({ host, port }: Endpoint, query: Buffer, signal: AbortSignal): Promise<Buffer> {
  const socket = udpSocketFor(host);
  using _ = atEnd(() => socket.close());
  const response = new Promise<Buffer>((resolve, reject) => {
    socket.on('message', (message) => {
      if (answers(message, query)) resolve(message);
    });
    socket.on('error', reject);
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });
  // Rejections before the `await` below must not count as unhandled.
  response.catch(() => {});
  // Subscribe first, because `connect` may emit the event synchronously.
  const connected = once(socket, 'connect', { signal });
  socket.connect(port, host);
  await connected;
  socket.send(query);
  return await response;
}

async function askByTcp({ host, port }: Endpoint, query: Buffer, signal: AbortSignal): Promise<Buffer> {
  const socket = connect({ host, port, signal });
  using _ = atEnd(() => socket.destroy());
  socket.write(withLength(query));
  const reader = new MessageReader();
  for await (const chunk of socket) {
    const response = reader.add(chunk as Buffer).find((message) => answers(message, query));
    if (response !== undefined) return response;
  }
  throw new Error('the connection was closed');
}

function answers(response: Buffer, query: Buffer): boolean {
  const isResponse = response.length >= 12 && (response[2]! & responseFlag) !== 0;
  return isResponse && response.readUInt16BE(0) === query.readUInt16BE(0);
}
