/**
 * Keeps the data of the web page current. Each component fetches only the data that it shows, and fetches it
 * again after events and at a regular interval. So the cost of an open page depends neither on the size of
 * the cluster nor on the number of changes.
 */
import { computed, signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import { messageOf } from '../../../proto/errors.ts';
import type { ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import type { ApiFoundEvents } from '../../api/http/events/event-routes-schemas.ts';
import { deniesByDefault, isTokenUnknown, needsToken, request, requestInTurn } from './api.ts';
import { trouble } from './status.ts';

/** After noticing an event, the page waits this long before it looks for more events. */
const eventRestMs = 2_000;
/**
 * After an event, a component waits this multiple of its last request's duration before it reads again. For
 * example, a request that took 200 ms is repeated after 2 s at the earliest. That limits the load from slow
 * queries.
 */
const restFactor = 10;
/** Default polling interval. Polling is needed because some changes write no event. */
const everyMsDefault = 10_000;
const everyMsHidden = 15_000;
const retryMs = 3_000;
const tickMs = 100;

/**
 * Counters that trigger new reads. `eventRounds` rises when events arrive, and `ownChanges` when this page
 * has changed something.
 */
let eventRounds = 0;
let ownChanges = 0;

/** The error message of each component whose data cannot be loaded. */
const errors = signal<ReadonlyMap<unknown, string>>(new Map());
/** Number of nodes that the token can see, or null before the first response. */
const nodeCount = signal<number | null>(null);

/** Time of the newest event in Unix milliseconds, or NaN while it is unknown. */
export const lastEventWallMs = signal(Number.NaN);
/** The reason why some data on the page cannot be loaded, or '' if everything loads. */
export const loadError = computed(() =>
  hasData.value ? ([...errors.value.values()][0] ?? '') : (errors.value.get(nodeCount) ?? ''),
);
/** Whether the page may be showing outdated data. */
export const isStale = computed(() => trouble.value !== null || loadError.value !== '');
/**
 * Whether the page can read the catalog. A cluster has at least one node, so an empty catalog means that the
 * token may read nothing.
 */
export const hasData = computed(() => (nodeCount.value ?? 0) > 0 && !isTokenUnknown.value);
export const isUnreadable = computed(
  () => !hasData.value && (needsToken.value || (deniesByDefault.value && nodeCount.value !== null)),
);

/** Makes all components fetch their data again now. */
export function reload(): void {
  ownChanges += 1;
}

export interface LiveOptions<T> {
  /** Polling interval. Default: 10 s. */
  readonly everyMs?: number;
  /** If true, keep reading while the browser tab is hidden. */
  readonly always?: boolean;
  /** Loads the value. By default it requests the path. `previous` is the last result for this path. */
  read?(signal: AbortSignal, previous: T | undefined): Promise<T>;
}

/**
 * Returns the data at an API path and keeps it current. The result is undefined before the first response.
 * After an error the last value is kept, and the page is marked as stale.
 */
export function useLive<T>(path: string, options: LiveOptions<T> = {}): T | undefined {
  const [value, setValue] = useState<T>();
  useEffect(() => {
    const stop = new AbortController();
    // Wait briefly before reading a changed path, because a search changes the path with each key press.
    const timer = setTimeout(() => void follow(path, options, stop.signal, setValue), value ? 2 * tickMs : 0);
    return () => {
      clearTimeout(timer);
      stop.abort();
      setError(stop.signal, '');
    };
  }, [path]);
  return value;
}

async function follow<T>(
  path: string,
  { everyMs = everyMsDefault, always, read = (signal) => requestInTurn<T>(path, signal) }: LiveOptions<T>,
  stop: AbortSignal,
  onValue: (value: T) => void,
): Promise<void> {
  let value: T | undefined;
  while (!stop.aborted) {
    const [startMs, eventsSeen, changesSeen] = [performance.now(), eventRounds, ownChanges];
    let error = '';
    try {
      value = await read(stop, value);
      if (!stop.aborted) onValue(value);
    } catch (cause) {
      error = messageOf(cause);
    }
    if (!stop.aborted) setError(stop, error);
    const endMs = performance.now();
    const pauseMs = () => {
      if (document.hidden) return always ? everyMsHidden : Number.POSITIVE_INFINITY;
      if (ownChanges !== changesSeen) return 0;
      if (error !== '') return retryMs;
      return eventRounds === eventsSeen ? everyMs : Math.min(everyMs, restFactor * (endMs - startMs));
    };
    do await pause(tickMs);
    while (!stop.aborted && performance.now() - endMs < pauseMs());
  }
}

function setError(key: unknown, message: string): void {
  if ((errors.peek().get(key) ?? '') === message) return;
  const next = new Map(errors.peek());
  if (message === '') next.delete(key);
  else next.set(key, message);
  errors.value = next;
}

export function startLive(): void {
  void waitForNodes().then(noticeEvents);
}

async function waitForNodes(): Promise<void> {
  for (;;) {
    try {
      nodeCount.value = (await request<ListPage<ListedNode>>('/v1/lists/nodes?limit=0')).Total;
      setError(nodeCount, '');
    } catch (error) {
      setError(nodeCount, messageOf(error));
    }
    if (hasData.peek()) return;
    await pause(retryMs);
  }
}

/**
 * Long-polls the event log, only to learn when the components should fetch their data again. Errors are
 * ignored, because the components also poll and report their own errors.
 */
async function noticeEvents(): Promise<void> {
  for (;;) {
    try {
      const { Events, Offset } = await request<ApiFoundEvents>('/v1/events/search?limit=1');
      lastEventWallMs.value = Date.parse(Events[0]?.Event.Time ?? '');
      eventRounds += 1;
      await pause(eventRestMs);
      const next = `/v1/events?after=${Offset}&limit=1&wait=10s`;
      // A hidden tab does not long-poll, because browsers allow only six connections to one agent.
      while (document.hidden || (await request<unknown[]>(next)).length === 0) await pause(tickMs);
    } catch {
      await pause(retryMs);
    }
  }
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
