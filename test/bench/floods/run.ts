/**
 * Floods one host of an enrolled cluster, and checks that the flood costs little and keeps nobody out:
 *
 *     npm run bench:floods                       # all floods of `floods.ts`
 *     npm run bench:floods -- rpc-silent api-bodies
 *
 * For each flood it prints the growth of the resident memory (less than 64 MiB), the median time from a
 * failed check of another host to a subscriber (at most twice the time before the flood), whether an enrolled
 * host can start, connect, and join the flooded host, and whether a remote host gets through the remote port.
 * The exit code is 1 if a flood misses one of these. Times are only valid on a quiet machine.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { messageOf } from '../../../proto/errors.ts';
import { endWithThisProcess } from '../../launcher/program.ts';
import { machineLine, median, rssMiB } from '../support/figures.ts';
import {
  call,
  dialRemotePort,
  enrollHosts,
  hosts,
  operatorHeaders,
  pidOf,
  startAndRegister,
  startCluster,
  stopCluster,
} from './cluster.ts';
import { ports } from './flood.ts';
import { floods } from './floods.ts';

const growthMiBMax = 64;
const slowdownMax = 2;
/** From the start of a flood to the first measurement of time. */
const rampUpMs = 2_000;
/** Memory is measured for at least this time, in which a flood opens its connections several times. */
const floodMs = 5_000;
const samples = 9;
const eventTimeoutMs = 15_000;

/**
 * Lets the check of the witness fail several times, and returns the median time until a subscriber at the
 * server has the event.
 */
async function timeFailedCheck(): Promise<number> {
  const url = `http://${hosts.server.address}:${ports.http}/v1/events/stream?node=witness`;
  const options = { headers: operatorHeaders(), agent: false, signal: AbortSignal.timeout(eventTimeoutMs) };
  const request = get(url, options).on('error', () => {});
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const lines = createInterface({ input: response })
    .on('error', () => {})
    [Symbol.asyncIterator]();
  const timeChange = async (action: string, status: string) => {
    const startMs = performance.now();
    const reported = call(hosts.witness, 'PUT', `/v1/agent/check/${action}/probe`);
    const received = async () => {
      for (let line = await lines.next(); !line.done; line = await lines.next())
        if (line.value.includes(`"To":"${status}"`)) return performance.now() - startMs;
      throw new Error('the subscriber lost its connection');
    };
    return (await Promise.all([received(), reported]))[0];
  };
  try {
    const times = [];
    for (let sample = 0; sample < samples; sample++) {
      times.push(await timeChange('fail', 'critical'));
      await timeChange('pass', 'passing');
      await pause(50);
    }
    return median(times);
  } finally {
    request.destroy();
  }
}

/** Prints one line, and returns whether the flood stayed within all limits. */
async function measure(name: string): Promise<boolean> {
  const target = hosts[floods[name]!.target];
  const usualMs = await timeFailedCheck();
  const beforeMiB = rssMiB(pidOf(target));
  let peakMiB = beforeMiB;
  const sampler = setInterval(() => {
    peakMiB = Math.max(peakMiB, rssMiB(pidOf(target)));
  }, 20);
  const main = fileURLToPath(new URL('flood-main.ts', import.meta.url));
  const flood = spawn(process.execPath, [main, name, JSON.stringify(hosts)], { stdio: 'inherit' });
  endWithThisProcess(flood);
  const misses: string[] = [];
  const noteMiss = (what: string) => (error: unknown) => void misses.push(`${what} (${messageOf(error)})`);

  const shortestFlood = pause(floodMs);
  await pause(rampUpMs);
  const floodedMs = (await timeFailedCheck().catch(noteMiss('no event'))) ?? Number.NaN;
  await startAndRegister(hosts.latecomer)
    .then(() => call(hosts.latecomer, 'PUT', `/v1/agent/join/${target.address}`))
    .catch(noteMiss('an enrolled host cannot connect'));
  await dialRemotePort().catch(noteMiss('a remote host cannot connect'));
  await shortestFlood;
  clearInterval(sampler);
  if (flood.exitCode) misses.push('the flood itself failed');
  flood.kill('SIGKILL');

  const growthMiB = peakMiB - beforeMiB;
  if (growthMiB >= growthMiBMax) misses.push('memory');
  if (floodedMs > usualMs * slowdownMax) misses.push('time');
  const memory = `${target.name} ${beforeMiB.toFixed(0)} + ${growthMiB.toFixed(0)} MiB`;
  const time = `event ${floodedMs.toFixed(1)} ms, usually ${usualMs.toFixed(1)}`;
  const verdict = misses.length === 0 ? 'ok' : `MISSED: ${misses.join(', ')}`;
  console.log(`${name.padEnd(20)} ${memory.padEnd(22)} ${time.padEnd(30)} ${verdict}`);
  return misses.length === 0;
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(floods);
const unknown = names.find((name) => !Object.hasOwn(floods, name));
if (unknown !== undefined) {
  console.error(`There is no flood "${unknown}". The floods are: ${Object.keys(floods).join(', ')}`);
  process.exit(2);
}
console.log(machineLine());
await enrollHosts();
let missed = 0;
for (const name of names) {
  await startCluster();
  if (!(await measure(name))) missed += 1;
  await stopCluster();
}
console.log(`${names.length - missed} of ${names.length} floods stayed within the limits`);
process.exit(missed === 0 ? 0 : 1);
