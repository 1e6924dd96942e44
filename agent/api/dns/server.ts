/**
 * The DNS server (port 8600 by default), over UDP and TCP. The code that answers queries is only loaded when
 * the first query arrives.
 */
import type { RemoteInfo, Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import {
  type BudgetedConnection,
  ConnectionBudget,
  type OnRefused,
  reportTo,
  sourceOf,
  waitForTurn,
} from '../../../proto/runtime/listeners/connection-budget.ts';
import { connectionLimit } from '../../../proto/runtime/listeners/connection-limit.ts';
import { PortQueue, timeBudget } from '../../../proto/runtime/listeners/time-budget.ts';
import { sendTo } from '../../../proto/runtime/network/sockets.ts';
import { loadSafely } from '../../../proto/runtime/open-files.ts';
import { udpSocketFor } from '../../gossip/runtime/udp-socket.ts';
import type { Transport } from './message.ts';
import type { DnsContext, Responder } from './responder.ts';
import { MessageReader, withLength } from './tcp-messages.ts';

/** Limits for all TCP connections together, because DNS has no authentication. */
const limits = { connectionsMax: connectionLimit.reserved(512), bytesMax: 8 * 1024 * 1024 };
/** Estimated memory use of a waiting query, in addition to its own bytes. */
const queryOverheadBytes = 128;
/** Maximum size of the UDP send queue. While it is this full, further answers are dropped. */
const unsentBytesMax = 1024 * 1024;
const idleTimeoutMs = 10_000;
/**
 * With port 0, the system chooses a port that is free for UDP, but may be in use for TCP. This many ports are
 * tried.
 */
const portAttemptsMax = 10;
/** Maximum size of a query that may have to wait. Over TCP, a longer query closes the connection. */
const queryBytesMax = 4_096;

export interface RunningDns {
  /** The address that is listened on, with the actual port if port 0 was requested. */
  readonly address: Endpoint;
  stop(): Promise<void>;
}

/**
 * Starts the DNS server. Rejects with the Node.js error (`EADDRINUSE`, `EADDRNOTAVAIL` …) if it cannot listen
 * on the address.
 */
export async function startDns(
  context: DnsContext,
  { host, port }: Endpoint,
  onRefused: OnRefused = () => {},
): Promise<RunningDns> {
  const answer = lazyAnswer(context);
  // Without access control, every caller counts as authenticated, so no query waits for the time budget.
  const queue = context.config().acl ? new PortQueue() : null;
  for (let attempt = 1; ; attempt++) {
    const udp = await listenUdp({ host, port }, answer, queue);
    const address = { host, port: udp.address().port };
    try {
      const tcp = await listenTcp(address, answer, queue, onRefused);
      return {
        address,
        stop: async () => {
          udp.close();
          await tcp.stop();
        },
      };
    } catch (error) {
      udp.close();
      const isTaken = (error as NodeJS.ErrnoException).code === 'EADDRINUSE';
      if (port !== 0 || !isTaken || attempt === portAttemptsMax) throw error;
    }
  }
}

type Answer = (packet: Uint8Array, transport: Transport) => Promise<Uint8Array | null>;

function lazyAnswer(context: DnsContext): Answer {
  let responder: Promise<Responder> | undefined;
  return async (packet, transport) => {
    responder ??= loadSafely(() => import('./responder.ts')).then(({ Responder }) => new Responder(context));
    try {
      const response = await (await responder).answer(packet, transport);
      if (response !== null) context.onAnswer?.(response[3]! & 0xf);
      return response;
    } catch (error) {
      // The code could not be loaded, for example without free file descriptors. The next query tries again.
      responder = undefined;
      throw error;
    }
  };
}

async function listenUdp(
  { host, port }: Endpoint,
  answer: Answer,
  queue: PortQueue | null,
): Promise<UdpSocket> {
  const socket = udpSocketFor(host);
  try {
    // Subscribe first, because `bind` may emit the event synchronously.
    const listening = once(socket, 'listening');
    socket.bind(port, host);
    await listening;
  } catch (error) {
    socket.close();
    throw error;
  }
  let isOpen = true;
  socket.on('close', () => {
    isOpen = false;
  });
  // Errors such as an ICMP message for an earlier answer must not end the agent.
  socket.on('error', () => {});
  const respond = async (packet: Buffer, from: RemoteInfo) => {
    const response = await answer(packet, 'udp').catch(() => null);
    if (response !== null && isOpen && socket.getSendQueueSize() < unsentBytesMax)
      sendTo(socket, { host: from.address, port: from.port }, response);
  };
  socket.on('message', (packet, from) => {
    if (queue === null) void respond(packet, from);
    else if (packet.length <= queryBytesMax)
      timeBudget.run(queue, sourceOf(from.address), 'packet', () => void respond(packet, from));
  });
  return socket;
}

async function listenTcp(
  { host, port }: Endpoint,
  answer: Answer,
  queue: PortQueue | null,
  onRefused: OnRefused,
): Promise<{ stop(): Promise<void> }> {
  const budget = new ConnectionBudget(() => limits, reportTo(onRefused, 'the DNS port'));
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.setTimeout(idleTimeoutMs, () => socket.destroy());
    void answerAll(socket, budget.add(socket), answer, queue);
  });
  server.listen({ host, port });
  await once(server, 'listening');
  // Ignore errors in accepting a connection, for example when the process is out of file descriptors.
  server.on('error', () => {});
  return {
    stop: async () => {
      const closed = once(server, 'close');
      server.close();
      budget.closeAll();
      await closed;
    },
  };
}

/**
 * Answers the queries of a connection one after the other, so that a client cannot fill the memory with
 * answers.
 */
async function answerAll(
  socket: Socket,
  budgeted: BudgetedConnection,
  answer: Answer,
  queue: PortQueue | null,
): Promise<void> {
  const reader = new MessageReader(queryBytesMax);
  try {
    for await (const chunk of socket) {
      const queries = reader.add(chunk as Buffer);
      const queryBytes = chunk.length + queries.length * queryOverheadBytes;
      budgeted.hold(queryBytes);
      for (const query of queries) {
        if (queue !== null && !(await waitForTurn(queue, socket))) return;
        const response = socket.destroyed ? null : await answer(query, 'tcp');
        if (response === null) return;
        // Also count the bytes that the socket has read ahead, because they stay in memory for as long as the
        // client does not read the response.
        const waitingBytes = response.length + socket.readableLength;
        budgeted.hold(waitingBytes);
        await new Promise((resolve) => socket.write(withLength(response), resolve));
        budgeted.hold(-waitingBytes);
      }
      budgeted.hold(-queryBytes);
    }
  } catch {
    // The client closed the connection, or sent something that is not DNS.
  } finally {
    socket.destroy();
  }
}
