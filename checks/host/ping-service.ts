/** The client of `rollcall-ping.socket`, a systemd service of the packages that runs ping if the agent itself may not. */
import { connect } from 'node:net';
import type { PingService } from '../types/icmp.ts';

export const pingSocket = '/run/rollcall-ping.sock';

export const pingService: PingService = (host, stopAtOutput, { timeoutMs, outputBytesMax, signal }) =>
  new Promise((resolve) => {
    let output = '';
    let timedOut = false;
    const socket = connect(pingSocket).setEncoding('utf8');
    const stop = () => void socket.destroy();
    const timer = setTimeout(() => {
      // Without any output, the service may not have started, which says nothing about the other host.
      timedOut = output !== '';
      stop();
    }, timeoutMs);
    signal.addEventListener('abort', stop);
    socket.on('data', (text: string) => {
      output = (output + text).slice(-outputBytesMax);
      if (stopAtOutput.test(output)) stop();
    });
    socket.on('error', () => resolve(null));
    socket.on('close', () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', stop);
      resolve({ output, timedOut });
    });
    socket.write(`${host}\n`);
  });
