/**
 * The clients of `key-load.ts`. They run in a thread of their own, so that they do not delay its
 * measurements.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, createWriteStream } from 'node:fs';
import { Agent, type IncomingMessage, request } from 'node:http';
import { Readable } from 'node:stream';
import { finished, pipeline } from 'node:stream/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { kvBytesMax } from '../../../proto/schema/kv.ts';
import { host } from './cluster.ts';
import { loadKeys } from './key-requests.ts';

const agent = new Agent({ keepAlive: true });
const randomValue = randomBytes(kvBytesMax);
/** Number of responses with each status. */
const statuses: Record<string, number> = {};

async function send(port: number, method: string, path: string, body = Readable.from([]), length?: number) {
  const sent = request({
    host,
    port,
    method,
    path,
    agent,
    headers: length ? { 'Content-Length': length } : {},
  });
  body.pipe(sent);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  statuses[response.statusCode!] = (statuses[response.statusCode!] ?? 0) + 1;
  return response;
}

/** Each client sends at least one request. */
async function repeat(clients: number, durationMs: number, next: () => Promise<IncomingMessage>) {
  const endMs = performance.now() + durationMs;
  const client = async () => {
    do await finished((await next()).resume());
    while (performance.now() < endMs);
  };
  await Promise.all(Array.from({ length: clients }, client));
}

let writes = 0;
function writeLarge(port: number, keys: number): Promise<IncomingMessage> {
  const parts = [randomBytes(16), randomValue.subarray(16)];
  return send(port, 'PUT', `/v1/kv/large/${writes++ % keys}`, Readable.from(parts), kvBytesMax);
}

const loads = {
  async fillLarge(port: number, keys: number) {
    while (writes < keys) await repeat(Math.min(4, keys - writes), 0, () => writeLarge(port, keys));
  },
  fillSmall: (port: number, keys: number, valueBytes: number) => loadKeys({ port }, keys, valueBytes),
  writeLarge: (port: number, keys: number, clients: number, durationMs: number) =>
    repeat(clients, durationMs, () => writeLarge(port, keys)),
  request: (port: number, method: string, path: string, clients: number, durationMs: number) =>
    repeat(clients, durationMs, () => send(port, method, path)),
  save: async (port: number, file: string) =>
    pipeline(await send(port, 'GET', '/v1/snapshot'), createWriteStream(file)),
  restore: (port: number, file: string) =>
    repeat(1, 0, () => send(port, 'PUT', '/v1/snapshot', createReadStream(file))),
};

/** The name of a load and its arguments. */
export type KeyLoad = {
  [Name in keyof typeof loads]: [Name, ...Parameters<(typeof loads)[Name]>];
}[keyof typeof loads];

const [name, ...values] = workerData as KeyLoad;
await (loads[name] as (...values: unknown[]) => Promise<void>)(...values);
parentPort!.postMessage(statuses);
agent.destroy();
