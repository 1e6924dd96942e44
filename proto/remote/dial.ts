/**
 * Decides which attempts one connection to a remote port gets, and when they end. It opens no socket, so the
 * simulator runs it too.
 */

import type { ByteStream } from '../rpc/byte-stream.ts';
import type { Clock } from '../runtime/host.ts';
import { sleep } from '../runtime/tasks/notifier.ts';
import type { Names } from './names.ts';
import { endpointOf } from './url.ts';

/** When an attempt ends if its caller has not cancelled it. */
const timeoutMs = 30_000;
/** How long a proxy may take to reach a name, before it is also asked for the address of that name. */
const proxyPatienceMs = 3_000;

export interface DialAttempt {
  /**
   * Resolves when `stream` is set, or rejects with a `RemoteDialError`. Call `cancel` unless the stream is
   * used.
   */
  readonly connected: Promise<DialAttempt>;
  readonly stream: ByteStream | undefined;
  /**
   * Whether the proxy has not reached the server yet, or has answered that it cannot. False once cancelled.
   */
  readonly isHeldByProxy: boolean;
  /** Rejects when `cancel` is called. */
  readonly cancelled: Promise<never>;
  /** Ends the attempt, or closes its stream. */
  cancel(): void;
}

export interface DialPorts {
  readonly clock: Clock;
  readonly names: Names;
  readonly hasProxy: boolean;
  /** Starts an attempt. `address` is what the proxy is asked for. Default: the host of the URL. */
  start(address?: string): DialAttempt;
}

/** Resolves and rejects like `RemoteNetwork.dial`. */
export async function dial(ports: DialPorts, url: string, signal?: AbortSignal): Promise<ByteStream> {
  const attempts: DialAttempt[] = [];
  const start = (address?: string) => {
    attempts.push(ports.start(address));
    return attempts.at(-1)!;
  };
  const giveUp = () => {
    for (const attempt of attempts) attempt.cancel();
  };
  const timer = ports.clock.after(timeoutMs, giveUp);
  signal?.addEventListener('abort', giveUp);
  const first = start();
  if (signal?.aborted) giveUp();
  let winner: DialAttempt | undefined;
  try {
    winner = await (ports.hasProxy ? throughProxy({ ...ports, start }, url, first) : first.connected);
    return winner.stream!;
  } finally {
    timer.cancel();
    signal?.removeEventListener('abort', giveUp);
    for (const attempt of attempts) if (attempt !== winner) attempt.cancel();
  }
}

/**
 * A proxy resolves the name itself, and Squid remembers a failed lookup or an old address for a minute. So if
 * the proxy fails or is slow, this also asks it for the address that this host finds. Rejects with the error
 * for the name.
 */
async function throughProxy(
  { clock, names, start }: DialPorts,
  url: string,
  byName: DialAttempt,
): Promise<DialAttempt> {
  const { host } = endpointOf(new URL(url));
  const addresses = names.resolve(host).catch(() => []);
  const byAddress = async () => {
    const waited = new AbortController();
    await Promise.race([byName.connected, sleep(clock, proxyPatienceMs, waited.signal)]).catch(() => {});
    waited.abort();
    if (!byName.isHeldByProxy) return byName.connected;
    const address = (await Promise.race([addresses, byName.cancelled]))[0]?.address ?? host;
    return byName.isHeldByProxy && address !== host ? start(address).connected : byName.connected;
  };
  const winner = await Promise.any([byName.connected, byAddress()]).catch(() => byName.connected);
  void addresses.then((found) => found.length > 0 && names.keep(host, found));
  return winner;
}
