/** Keeps 64 DNS queries in flight over UDP. */
import { createSocket } from 'node:dgram';
import { setTimeout as pause } from 'node:timers/promises';
import { encode } from 'dns-packet';
import { host } from '../consul/cluster.ts';

const inFlight = 64;

export interface DnsLoad {
  readonly port: number;
  readonly durationMs: number;
  /** Asked in turn. */
  readonly names: readonly string[];
  /** The right response code: 0, or 3 for NXDOMAIN. */
  readonly code: number;
}

export async function runDnsLoad({ port, durationMs, names, code }: DnsLoad) {
  const queries = names.map((name, id) =>
    encode({ type: 'query', id: id & 0xffff, questions: [{ type: 'A', name }] }),
  );
  const socket = createSocket('udp4');
  await new Promise<void>((resolve) => socket.connect(port, host, resolve));
  let [sent, right, wrong] = [0, 0, 0];
  const ask = () => socket.send(queries[sent++ % queries.length]!);
  socket.on('message', (message) => {
    if ((message[3]! & 15) === code) right++;
    else wrong++;
    ask();
  });
  for (let count = 0; count < inFlight; count++) ask();
  await pause(durationMs);
  socket.close();
  return { perSecond: (right * 1_000) / durationMs, wrong };
}
