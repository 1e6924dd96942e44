/**
 * Says whether the data of the web page is current. Each component fetches only what it shows, so the cost of
 * an open page depends neither on the size of the cluster nor on the number of changes.
 */
import { computed, signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import { messageOf } from '../../../proto/errors.ts';
import type { ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import type { ApiFoundEvents } from '../../api/http/events/event-routes-schemas.ts';
import { deniesByDefault, isTokenUnknown, needsToken, pause, request } from './api.ts';
import { follow, noteEvents, type ReadOptions, reload } from './polled.ts';
import { trouble } from './status.ts';

/** After noticing an event, the page waits this long before it looks for more events. */
const eventRestMs = 2_000;
const retryMs = 3_000;
const tickMs = 100;
/** A tab that was hidden or asleep for longer reads everything again before it trusts its data. */
const asleepMsMax = 10_000;

export const isWaking = signal(false);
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
export const isStale = computed(() => isWaking.value || trouble.value !== null || loadError.value !== '');
/**
 * Whether the page can read the catalog. A cluster has at least one node, so an empty catalog means that the
 * token may read nothing.
 */
export const hasData = computed(() => (nodeCount.value ?? 0) > 0 && !isTokenUnknown.value);
export const isUnreadable = computed(
  () => !hasData.value && (needsToken.value || (deniesByDefault.value && nodeCount.value !== null)),
);

/**
 * Returns the data at an API path and keeps it current. The result is undefined before the first response.
 * After an error the last value is kept, and the page is marked as stale.
 */
export function useLive<T>(path: string, options: ReadOptions<T> = {}): T | undefined {
  const [value, setValue] = useState<T>();
  useEffect(() => {
    const stop = new AbortController();
    // Wait briefly before reading a changed path, because a search changes the path with each key press.
    const timer = setTimeout(() => followLive(path, options, stop.signal, setValue), value ? 2 * tickMs : 0);
    return () => {
      clearTimeout(timer);
      stop.abort();
      setError(stop.signal, '');
    };
  }, [path]);
  return value;
}

export function followLive<T>(
  path: string,
  options: ReadOptions<T>,
  stop: AbortSignal,
  onValue: (value: T) => void,
): void {
  void follow(path, options, stop, (value, error) => {
    if (error === '') onValue(value!);
    setError(stop, error);
  });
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
  // A phone stops its timers and `performance.now` during sleep, often without any event.
  let awakeWallMs = Date.now();
  const look = () => {
    if (document.hidden) return;
    if (Date.now() - awakeWallMs > asleepMsMax) {
      isWaking.value = true;
      void reload().then(() => (isWaking.value = false));
    }
    awakeWallMs = Date.now();
  };
  setInterval(look, 5 * tickMs);
  document.addEventListener('visibilitychange', look);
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
      noteEvents();
      await pause(eventRestMs);
      const next = `/v1/events?after=${Offset}&limit=1&wait=10s`;
      // A hidden tab does not long-poll, because browsers allow only six connections to one agent.
      while (document.hidden || (await request<unknown[]>(next)).length === 0) await pause(tickMs);
    } catch {
      await pause(retryMs);
    }
  }
}
