/**
 * The least that a server in Node.js must do for a change, as a floor for the benchmark. The leader parses
 * the request, appends it to its log, flushes the log and sends the entry to two followers, which append it,
 * flush and answer. When a majority has the entry, the leader answers the request and writes one line to each
 * subscriber. There is no state, no validation, no timer and no gossip.
 *
 *     node bare-server.ts LOG_FILE PORT [FOLLOWER_PORT FOLLOWER_PORT]
 */
import { constants, openSync, write } from 'node:fs';
import { createServer as createHttpServer, type ServerResponse } from 'node:http';
import { connect, createServer } from 'node:net';

const [logFile, port, ...followerPorts] = process.argv.slice(2);
const host = '127.0.0.1';
const log = openSync(
  logFile!,
  constants.O_CREAT | constants.O_WRONLY | constants.O_APPEND | constants.O_DSYNC,
);

/** Counts the writes that have ended, because they may end in another order than they began. */
let durableBytes = 0;
function append(entry: Buffer, onDurable: () => void): void {
  write(log, entry, (error) => {
    if (error) throw error;
    durableBytes += entry.length;
    onDurable();
  });
}

function follow(): void {
  createServer({ noDelay: true }, (socket) => {
    socket.on('data', (entries: Buffer) => append(entries, () => socket.write(`${durableBytes}\n`)));
  }).listen(Number(port), host);
}

function lead(): void {
  const waiting: Array<{ endBytes: number; event: string; response: ServerResponse }> = [];
  const subscribers: ServerResponse[] = [];
  let logBytes = 0;
  let replicatedBytes = 0;
  const commit = () => {
    while (waiting.length > 0 && waiting[0]!.endBytes <= Math.min(durableBytes, replicatedBytes)) {
      const { event, response } = waiting.shift()!;
      response.end('true');
      for (const subscriber of subscribers) subscriber.write(event);
    }
  };
  const followers = followerPorts.map((followerPort) =>
    connect({ host, port: Number(followerPort), noDelay: true }).on('data', (answers: Buffer) => {
      replicatedBytes = Math.max(replicatedBytes, Number(String(answers).trim().split('\n').at(-1)));
      commit();
    }),
  );
  createHttpServer((request, response) => {
    if (request.method === 'GET') {
      subscribers.push(response);
      return response.flushHeaders();
    }
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const entry = Buffer.concat(chunks);
      logBytes += entry.length;
      waiting.push({ endBytes: logBytes, event: `${JSON.stringify(JSON.parse(String(entry)))}\n`, response });
      for (const follower of followers) follower.write(entry);
      append(entry, commit);
    });
  }).listen(Number(port), host);
}

if (followerPorts.length > 0) lead();
else follow();
