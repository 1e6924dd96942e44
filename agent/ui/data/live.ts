/**
 * Keeps the catalog current: loads it once, then follows the event log from the offset of that snapshot. So an open page costs little in a
 * cluster of thousands of nodes. An event with too little data, such as a new node, loads the snapshot again after a pause.
 */
import { computed, signal } from '@preact/signals';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { connect } from '../../client/index.ts';
import type { ApiSnapshot } from '../../http/events/event-routes-schemas.ts';
import { deniesByDefault, needsToken, request, tokenHeaders } from './api.ts';
import { Catalog } from './catalog.ts';
import { problemList, problemsError, reloadProblems } from './problems.ts';
import { root } from './root.ts';
import { listServices } from './services.ts';
import { status, trouble } from './status.ts';

/** Changes within this time are drawn together. */
const drawEveryMs = 200;
/** A large catalog is loaded again only after this multiple of the time that it takes. */
const restFactor = 10;
const restMsMin = 500;
const retryMs = 3_000;
/** A hidden tab asks for new events instead of keeping a connection: browsers allow six of them to one agent. */
const hiddenEveryMs = 10_000;
const recentMax = 500;
/** The stream has this long to deliver an event that the server has. A proxy that buffers responses never delivers it. */
const lagMsMax = 15_000;

/** Changes when the catalog has changed; the object stays the same. */
const drawn = signal<{ readonly catalog: Catalog | null }>({ catalog: null });
export const services = computed(() => {
  const { catalog } = drawn.value;
  return catalog === null ? [] : listServices(catalog, problemList.value);
});
/** The newest events, newest first. */
export const recentEvents = signal<readonly HealthEvent[]>([]);
const catalogError = signal('');
/** Why the catalog or the problems cannot be loaded; '' if they can. */
export const loadError = computed(() => catalogError.value || (hasData.value ? problemsError.value : ''));
/** The page may not show the current state. */
export const isStale = computed(() => trouble.value !== null || loadError.value !== '');
/** A cluster has at least one node, so an empty catalog means that the token may read nothing. */
export const hasData = computed(() => (drawn.value.catalog?.nodes.size ?? 0) > 0);
export const isUnreadable = computed(
  () => !hasData.value && (needsToken.value || (deniesByDefault.value && drawn.value.catalog !== null)),
);

/** Subscribes the component to changes of the catalog. */
export function useCatalog(): Catalog | null {
  return drawn.value.catalog;
}

let current: Catalog | null = null;
let willDraw = false;
let isOutdated = false;

function drawSoon(): void {
  if (willDraw) return;
  willDraw = true;
  setTimeout(() => {
    willDraw = false;
    drawn.value = { catalog: current };
  }, drawEveryMs);
}

interface Position {
  readonly after: number;
  readonly log: string;
}

async function load(): Promise<Position & { readonly restMs: number }> {
  const startMs = performance.now();
  const snapshot = await request<ApiSnapshot>('/v1/events/snapshot?stale', { timeoutMs: 60_000 });
  current = new Catalog(snapshot);
  isOutdated = false;
  catalogError.value = '';
  drawn.value = { catalog: current };
  const restMs = Math.max(restMsMin, restFactor * (performance.now() - startMs));
  return { after: snapshot.Offset, log: snapshot.Log, restMs };
}

function receive(event: HealthEvent): void {
  const recent = recentEvents.peek();
  if (event.Offset > (recent[0]?.Offset ?? 0)) recentEvents.value = [event, ...recent].slice(0, recentMax);
  reloadProblems();
  if (current?.apply(event) === false) isOutdated = true;
  else drawSoon();
}

/** Follows the log until the catalog has to be loaded again. */
async function followFrom({ after, log, restMs }: Position & { readonly restMs: number }): Promise<void> {
  const restUntilMs = performance.now() + restMs;
  const client = connect(location.origin + root, { headers: tokenHeaders(), retryMsMax: retryMs });
  let position = after;
  let awaited = { offset: after, sinceMs: 0 };
  const mustReload = () => {
    const nowMs = performance.now();
    if (position >= awaited.offset) awaited = { offset: status.peek()?.LastOffset ?? 0, sinceMs: nowMs };
    return (isOutdated || nowMs - awaited.sinceMs > lagMsMax) && nowMs >= restUntilMs;
  };
  while (!mustReload()) {
    const stop = new AbortController();
    const isHidden = document.hidden;
    const check = setInterval(() => {
      if (mustReload() || document.hidden !== isHidden) stop.abort();
    }, restMsMin);
    const options = { after: position, log, signal: stop.signal };
    try {
      for await (const record of isHidden ? client.read(options) : client.events(options)) {
        if ('Gap' in record) return;
        position = record.Offset;
        receive(record);
      }
    } finally {
      clearInterval(check);
    }
    if (isHidden) await untilShown(hiddenEveryMs);
  }
}

function untilShown(timeoutMs: number): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', done);
      resolve();
    };
    const timer = setTimeout(done, timeoutMs);
    document.addEventListener('visibilitychange', done);
  });
}

async function loadRecent(): Promise<void> {
  const events = await request<HealthEvent[]>(`/v1/events?last=${recentMax}`);
  recentEvents.value = events.reverse();
}

export async function startLive(): Promise<void> {
  for (;;) {
    try {
      const position = await load();
      // A token that may read nothing is refused the events, and the page asks for another one already.
      if (!isUnreadable.peek()) {
        // The stream starts at the snapshot, so it skips the events since the previous stream.
        await loadRecent();
        await followFrom(position);
        continue;
      }
    } catch (error) {
      catalogError.value = error instanceof Error ? error.message : String(error);
    }
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}
