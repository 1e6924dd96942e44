/**
 * Reports the agent's state to systemd, for a unit with `Type=notify` and `WatchdogSec=`. systemd listens on
 * a Unix datagram socket, which Node.js cannot open. The agent therefore runs the program `systemd-notify`
 * for each message, and the unit needs `NotifyAccess=all`. Starting one process every half minute costs less
 * memory than a helper that runs all the time.
 */
import { execFile } from 'node:child_process';
import type { Logger } from '../../../proto/runtime/logger.ts';

/** Number of watchdog messages sent per watchdog timeout, so that one may be lost or late on a busy host. */
const messagesPerTimeout = 4;
const sendTimeoutMs = 10_000;

export interface ServiceManager {
  /**
   * Tells systemd that the agent has started or has reloaded its configuration. It also starts the regular
   * watchdog messages, which systemd expects from then on.
   */
  ready(): void;
  reloading(): void;
  stopping(): void;
}

export type Environment = Record<string, string | undefined>;

/**
 * Creates the notifier, which does nothing if the agent does not run under systemd. It removes systemd's
 * variables from `env`, so that check scripts cannot notify systemd by accident.
 */
export function serviceManager(logger: Logger, env: Environment = process.env): ServiceManager {
  const { NOTIFY_SOCKET: socket, WATCHDOG_USEC: watchdogUs, WATCHDOG_PID: watchdogPid } = env;
  for (const name of ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID']) delete env[name];
  if (socket === undefined) return { ready() {}, reloading() {}, stopping() {} };

  let watchdog: NodeJS.Timeout | undefined;
  let last = Promise.resolve();
  const send = (...message: readonly string[]) => {
    // Chain the messages, so that they are sent in the order of the calls.
    last = last
      .then(() => run(message, { ...env, NOTIFY_SOCKET: socket }))
      .catch((error: Error) => {
        logger.warn(`cannot send ${message.join(' ')} to systemd: ${error.message.trim()}`);
      });
  };
  const timeoutMs =
    watchdogPid === undefined || watchdogPid === `${process.pid}` ? Number(watchdogUs) / 1000 : 0;
  return {
    ready: () => {
      send('READY=1');
      if (!(timeoutMs > 0)) return;
      // The timer runs in the main thread, so that systemd notices when that thread hangs. Gossip has its own
      // thread, and would keep answering pings while no checks run.
      watchdog ??= setInterval(() => send('WATCHDOG=1'), timeoutMs / messagesPerTimeout).unref();
    },
    reloading: () => send('RELOADING=1'),
    stopping: () => {
      clearInterval(watchdog);
      send('STOPPING=1');
    },
  };
}

function run(message: readonly string[], env: Environment): Promise<void> {
  return new Promise((resolve, reject) => {
    execFile('systemd-notify', message, { env, timeout: sendTimeoutMs }, (error) =>
      error === null ? resolve() : reject(error),
    );
  });
}
