/**
 * Free ports for processes that a test starts. They are below the ephemeral range of the kernel, so that no
 * outgoing connection takes one before the process starts. Each worker of the test runner has its own range,
 * so that parallel tests do not get the same port.
 */
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';

/**
 * Lower ports are left to the clusters in `test/fixtures/releases/`. A server that is started from those files
 * gossips to the ports that they name, and would disturb any test that has one of them.
 */
export const firstPort = 24_000;
const portsPerWorker = 1_300;
/** The number of ranges. It keeps all ports below 32000, from where Nomad's tasks and the kernel take theirs. */
export const workersMax = 6;

const worker = Number(process.env.VITEST_POOL_ID ?? process.pid) % workersMax;
let next = Math.floor(Math.random() * portsPerWorker);

/** A port that is free for TCP and UDP. The next calls return other ports. */
export async function freePort(host = '127.0.0.1'): Promise<number> {
  for (let tries = 0; tries < portsPerWorker; tries++) {
    next = (next + 1) % portsPerWorker;
    const port = firstPort + worker * portsPerWorker + next;
    if ((await isFreeForTcp(host, port)) && (await isFreeForUdp(host, port))) return port;
  }
  throw new Error(`none of the ${portsPerWorker} ports of this worker is free on ${host}`);
}

function isFreeForTcp(host: string, port: number): Promise<boolean> {
  const probe = createServer();
  return new Promise((resolve) => {
    probe.once('error', () => resolve(false));
    probe.listen(port, host, () => probe.close(() => resolve(true)));
  });
}

function isFreeForUdp(host: string, port: number): Promise<boolean> {
  const probe = createSocket(host.includes(':') ? 'udp6' : 'udp4');
  return new Promise((resolve) => {
    probe.once('error', () => {
      probe.close();
      resolve(false);
    });
    probe.bind(port, host, () => probe.close(() => resolve(true)));
  });
}
