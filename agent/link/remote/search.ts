/**
 * Tries to connect until it is stopped. A round of attempts begins after each random delay. An attempt that
 * is in progress gets the longest delay unless the search is urgent, because a second attempt would only add
 * to the work of servers that are busy with handshakes. Within a round, a failed attempt is followed at once
 * by one at the next URL. A server that answers without a leader ends the round, because handshakes burden
 * servers that try to elect one. The rounds do not become rarer: the other servers may elect a leader at any
 * time, and behind a shared URL the agent then needs several attempts to find them before its host fails.
 */
import { type ExpectedError, isExpected } from '../../../proto/errors.ts';
import { RemoteDialError } from '../../../proto/remote/network.ts';
import type { Clock, Random } from '../../../proto/runtime/host.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import { onAbort } from '../../../proto/runtime/tasks/tasks.ts';
import type { ServerUrls } from './server-urls.ts';

export interface SearchPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly urls: Pick<ServerUrls, 'all' | 'next'>;
  /** The longest delay between the starts of two rounds. */
  readonly delayMsMax: number;
  /** Whether the search is urgent from the start, because the current server is broken. Default: false. */
  readonly isUrgent?: boolean;
  /**
   * Aborts when a call needs the connection. That ends the first delay, and adds a few early rounds. Default:
   * never.
   */
  readonly needed?: AbortSignal | undefined;
  /** Makes one attempt. An attempt that succeeds aborts the signal of the search. */
  attempt(url: string): Promise<void>;
  onFailure(url: string, error: ExpectedError): void;
}

/** Extra attempts in one round after a reverse proxy has chosen a server that is down. */
const retriesAtOnceMax = 3;
const roundsMax = 16;
/** The delays before the early rounds. An early round also waits until the round before it has ended. */
const earlyDelaysMs = [250, 500, 1_000];
/**
 * For this many of the longest delays, a search has twice as many rounds. The host is then about to be
 * failed, and behind a shared URL each attempt may reach the broken server again: among thousands of agents,
 * a few would miss the other servers seven times in a row.
 */
const urgentDelays = 4;
/**
 * After this many of the longest delays, every search becomes urgent. Before that, the agents that connect at
 * once need time.
 */
const patientDelays = 3;

export async function search(ports: SearchPorts, firstMs: number, signal: AbortSignal): Promise<void> {
  const { clock, random, delayMsMax, needed } = ports;
  let rounds = 0;
  let startedMs = 0;
  let lastRound: Promise<void> | undefined;
  const startRound = () => {
    rounds += 1;
    startedMs = clock.nowMs();
    lastRound = runRound(ports, signal).finally(() => {
      rounds -= 1;
    });
  };
  const startEarlyRounds = async () => {
    for (const delayMs of earlyDelaysMs) {
      await sleep(clock, delayMs, signal);
      await lastRound;
      if (rounds === 0) startRound();
    }
  };
  if (needed !== undefined) onAbort(needed, () => void startEarlyRounds());
  const urgentFromMs = clock.nowMs() + (ports.isUrgent ? 0 : patientDelays * delayMsMax);
  await sleep(clock, firstMs, needed === undefined ? signal : AbortSignal.any([signal, needed]));
  while (!signal.aborted) {
    const urgentForMs = clock.nowMs() - urgentFromMs;
    const isUrgent = urgentForMs >= 0 && urgentForMs < urgentDelays * delayMsMax;
    const patienceMs = rounds === 0 || isUrgent ? 0 : startedMs + delayMsMax - clock.nowMs();
    if (patienceMs < 1 && rounds < roundsMax) startRound();
    const delayMs = (isUrgent ? delayMsMax / 2 : delayMsMax) * (0.1 + 0.9 * random.unit());
    const untilPatienceEndsMs = startedMs + delayMsMax - clock.nowMs();
    await sleep(clock, untilPatienceEndsMs < 1 ? delayMs : Math.min(delayMs, untilPatienceEndsMs), signal);
  }
}

async function runRound({ urls, attempt, onFailure }: SearchPorts, signal: AbortSignal): Promise<void> {
  let retries = 0;
  for (let count = 0; count < urls.all().length + retries && !signal.aborted; count++) {
    const url = urls.next();
    try {
      await attempt(url);
      return;
    } catch (error) {
      if (!isExpected(error)) throw error;
      if (!signal.aborted) onFailure(url, error);
      if (error instanceof RemoteDialError && error.isRetryableAtOnce && retries < retriesAtOnceMax)
        retries += 1;
    }
  }
}
