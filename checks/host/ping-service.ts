/**
 * The client of `rollcall-ping.socket`, a systemd service of the packages that runs ping if the agent itself
 * may not.
 */
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import type { PingService } from '../types/icmp.ts';

export const pingSocket = '/run/rollcall-ping.sock';
/**
 * How long ping must have waited before a missing response counts, unless the timeout of the check is very
 * short.
 */
const waitMinMs = 1_000;
const lastOutputMs = 500;
/**
 * What the service writes before it starts ping. ping itself writes nothing to a socket until a response or
 * an error arrives.
 */
const startLine = 'started\n';

/** `open` connects to the service. Closing that connection ends the ping. */
export const pingServiceAt =
  (open: () => Duplex = () => connect(pingSocket)): PingService =>
  (host, stopAtOutput, { timeoutMs, outputBytesMax, signal }, onStart) =>
    new Promise((resolve) => {
      let output = '';
      let timedOut = false;
      let startedMs = Infinity;
      const socket = open().setEncoding('utf8');
      const stop = () => void socket.destroy();
      let timer = setTimeout(() => {
        // A ping that systemd did not start, or started at the last moment, says nothing about the other
        // host.
        timedOut = performance.now() - startedMs >= Math.min(waitMinMs, timeoutMs / 2);
        // The service then interrupts ping, which still writes the address that it has tried.
        socket.end();
        timer = setTimeout(stop, lastOutputMs);
      }, timeoutMs);
      signal.addEventListener('abort', stop);
      socket.on('data', (text: string) => {
        output += text;
        if (startedMs === Infinity && output.includes(startLine)) {
          startedMs = performance.now();
          output = output.replace(startLine, '');
          onStart?.();
        }
        output = output.slice(-outputBytesMax);
        if (stopAtOutput.test(output)) stop();
      });
      socket.on('error', () => resolve(null));
      socket.on('close', () => {
        clearTimeout(timer);
        signal.removeEventListener('abort', stop);
        // ping writes statistics after the interruption, even if it has had no time to wait for a response.
        resolve({ output: output.split('\n--- ')[0]!, timedOut });
      });
      socket.write(`${host}\n`);
    });
