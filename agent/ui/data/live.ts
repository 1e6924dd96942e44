/**
 * Keeps the parts of a page current. Each part asks the servers for what it shows, again after events, and regularly. So the cost of an open
 * page depends neither on the size of the cluster nor on the number of its changes.
 */
import { computed, signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type { ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import type { ApiFoundEvents } from '../../http/events/event-routes-schemas.ts';
import { deniesByDefault, needsToken, request, requestInTurn } from './api.ts';
import { trouble } from './status.ts';

/** After an event, further ones are ignored for this time. */
const eventRestMs = 2_000;
/** An answer is read again only after this multiple of the time that it took. */
const restFactor = 10;
/** Some changes write no event. */
const everyMsDefault = 10_000;
const everyMsHidden = 15_000;
const retryMs = 3_000;
const tickMs = 100;

/** Rise with events, and with changes that this page has made. */
let eventRounds = 0;
let ownChanges = 0;

/** By the key of each part that cannot be loaded. */
const errors = signal<ReadonlyMap<unknown, string>>(new Map());
/** Null before the first response. */
const nodeCount = signal<number | null>(null);

/** Unix milliseconds; NaN while it is unknown. */
export const lastEventWallMs = signal(Number.NaN);
/** Why a part of the page cannot be loaded; '' if all can. */
export const loadError = computed(() =>
  hasData.value ? ([...errors.value.values()][0] ?? '') : (errors.value.get(nodeCount) ?? ''),
);
/** The page may not show the current state. */
export const isStale = computed(() => trouble.value !== null || loadError.value !== '');
/** A cluster has at least one node, so an empty catalog means that the token may read nothing. */
export const hasData = computed(() => (nodeCount.value ?? 0) > 0);
export const isUnreadable = computed(
  () => !hasData.value && (needsToken.value || (deniesByDefault.value && nodeCount.value !== null)),
);

/** Reads all parts now. */
export function reload(): void {
  ownChanges += 1;
}

export interface LiveOptions<T> {
  /** Default: 10 s. */
  readonly everyMs?: number;
  /** Also reads while the tab is hidden. */
  readonly always?: boolean;
  /** Default: reads the path. `previous` is its last result for this path. */
  read?(signal: AbortSignal, previous: T | undefined): Promise<T>;
}

/** Undefined before the first response. After an error the value stays, and the page says that it is stale. */
export function useLive<T>(path: string, options: LiveOptions<T> = {}): T | undefined {
  const [value, setValue] = useState<T>();
  useEffect(() => {
    const stop = new AbortController();
    // A search changes the path with each key press.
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

/** Only learns that there are events. If that fails, the parts still read regularly, and report their own errors. */
async function noticeEvents(): Promise<void> {
  for (;;) {
    try {
      const { Events, Offset } = await request<ApiFoundEvents>('/v1/events/search?limit=1');
      lastEventWallMs.value = Date.parse(Events[0]?.Event.Time ?? '');
      eventRounds += 1;
      await pause(eventRestMs);
      const next = `/v1/events?after=${Offset}&limit=1&wait=10s`;
      // A hidden tab keeps no connection: browsers allow six of them to one agent.
      while (document.hidden || (await request<unknown[]>(next)).length === 0) await pause(tickMs);
    } catch {
      await pause(retryMs);
    }
  }
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
