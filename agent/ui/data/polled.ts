/** Repeats the reads of the page: at an interval, after events, and after the user has changed something. */
import { computed, signal } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import { messageOf } from '../../../proto/errors.ts';
import { ApiError, pause, requestInTurn } from './api.ts';

/** After an event, a read rests this multiple of its duration, which limits the load from slow queries. */
const restFactor = 10;
/** The default interval. What is read this often also follows events, so that it is as fresh as the statuses. */
const currentMsMax = 10_000;
const everyMsHidden = 15_000;
const retryMs = 3_000;
const tickMs = 100;

const readers = new Set<{ readonly isCurrent: boolean; read(): Promise<boolean> }>();
let eventRounds = 0;

/** The readers of the current state whose last read has failed for a reason on the side of the cluster. */
const failing = signal<ReadonlySet<object>>(new Set());
export const hasFailedReads = computed(() => failing.value.size > 0);

function setFailing(reader: object, isFailing: boolean): void {
  const only = new Set([reader]);
  if (failing.peek().has(reader) !== isFailing) failing.value = failing.peek().symmetricDifference(only);
}

export function noteEvents(): void {
  eventRounds += 1;
}

/** Reads everything again. Resolves when the current state is on the screen, with false if the agent or the servers did not answer. */
export async function reload(): Promise<boolean> {
  const current = [...readers].filter(({ isCurrent }) => isCurrent).map((each) => each.read());
  for (const each of readers) if (!each.isCurrent) void each.read();
  const answers = await Promise.all(current);
  await pause(0);
  return !answers.includes(false);
}

export interface ReadOptions<T> {
  readonly everyMs?: number;
  /** If true, keep reading while the browser tab is hidden. */
  readonly always?: boolean;
  /** Loads the value. By default it requests the path. `previous` is the last result for this path. */
  read?(signal: AbortSignal, previous: T | undefined): Promise<T>;
}

/** Calls `onResult` after each read, until `stop`. `error` is '', or says why `value` is an older one. */
export async function follow<T>(
  path: string,
  { everyMs = currentMsMax, always, read = (signal) => requestInTurn<T>(path, signal) }: ReadOptions<T>,
  stop: AbortSignal,
  onResult: (value: T | undefined, error: string) => void,
): Promise<void> {
  let [value, error, running] = [undefined as T | undefined, '', new AbortController()];
  let [startMs, endMs, eventsSeen, newest] = [0, Number.NaN, 0, Promise.resolve(true)];
  let isDenied = false;
  const readOnce = async (): Promise<boolean> => {
    // A read that began before a change must not overwrite a later one.
    running.abort();
    running = new AbortController();
    const signal = AbortSignal.any([stop, running.signal]);
    [startMs, endMs, eventsSeen] = [Date.now(), Number.NaN, eventRounds];
    const [result] = await Promise.allSettled([read(signal, value)]);
    if (signal.aborted) return stop.aborted || newest;
    [value, error] = result.status === 'fulfilled' ? [result.value, ''] : [value, messageOf(result.reason)];
    endMs = Date.now();
    onResult(value, error);
    const refusal = result.status === 'rejected' && result.reason instanceof ApiError ? result.reason : null;
    isDenied = refusal?.status === 403;
    const isAnswered = result.status === 'fulfilled' || (refusal !== null && refusal.status < 500);
    if (reader.isCurrent) setFailing(reader, !isAnswered);
    return isAnswered;
  };
  const reader = { isCurrent: everyMs <= currentMsMax, read: () => (newest = readOnce()) };
  const restMs = () => {
    if (document.hidden) return always ? everyMsHidden : Infinity;
    // The message of a failed read must not outlast its cause. A missing right seldom comes by itself.
    if (error !== '') return isDenied && !reader.isCurrent ? currentMsMax : retryMs;
    if (eventRounds === eventsSeen || !reader.isCurrent) return everyMs;
    return Math.min(everyMs, restFactor * (endMs - startMs));
  };
  // What is read only once, such as the title of each row, does not change by an action.
  if (Number.isFinite(everyMs)) readers.add(reader);
  for (void reader.read(); !stop.aborted; await pause(tickMs))
    // Unlike `performance.now`, this clock goes on while a phone sleeps. `endMs` is NaN during a read.
    if (Math.abs(Date.now() - endMs) >= restMs()) void reader.read();
  readers.delete(reader);
  setFailing(reader, false);
}

/**
 * Polls an API path, and reads it at once when `version` changes. Returns the value or the error message, and the
 * last value, with which a failed read does not close an open form.
 */
export function usePolled<T extends object>(path: string, everyMs = currentMsMax, version?: unknown) {
  const [found, setFound] = useState<readonly [now?: T | string | undefined, last?: T | undefined]>([]);
  useEffect(() => {
    const stop = new AbortController();
    void follow<T>(path, { everyMs }, stop.signal, (value, error) => setFound([error || value, value]));
    return () => stop.abort();
  }, [path, everyMs, version]);
  // An error says nothing about another path.
  useEffect(() => setFound((old) => (typeof old[0] === 'string' ? [undefined, old[1]] : old)), [path]);
  return found;
}

/** Keeps the first value of `usePolled`, so that a form notices every change since it was opened. */
export function useFirst<T>(found: T): T {
  const first = useRef(found);
  if (typeof first.current !== 'object') first.current = found;
  return first.current;
}
