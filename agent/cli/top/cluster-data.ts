/** The data of `rollcall top`. Each source is read on its own: members are also known while no server responds. */
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../proto/errors.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { ApiMember } from '../../http/consul/row-schemas.ts';
import type { ApiProblemList } from '../../http/notify/problems-schemas.ts';
import type { ClusterStatus } from '../../http/ui/cluster-status-schemas.ts';
import { type ApiCheck, byWorst } from '../commands/checks.ts';
import { makeClient, withExitErrors } from '../events/event-client.ts';
import type { Api } from '../http-api.ts';

export interface Source<Value> {
  /** The last response; null before the first one. */
  value: Value | null;
  /** Unix milliseconds of that response, or of the start. */
  readAtMs: number;
  /** Of the last request; '' if it succeeded. */
  error: string;
}

const eventsMax = 200;
/** Without servers, an agent needs 3 s for the status. */
const responseMsMax = 4_000;

export class ClusterData {
  readonly status = emptySource<ClusterStatus>();
  readonly problems = emptySource<ApiProblemList>();
  /** Worst first. */
  readonly checks = emptySource<readonly ApiCheck[]>();
  readonly members = emptySource<readonly ApiMember[]>();
  /** Newest first. */
  readonly events = emptySource<readonly HealthEvent[]>();
  readonly #api: Api;
  readonly #intervalMs: number;

  constructor(api: Api, intervalMs: number) {
    this.#api = api;
    this.#intervalMs = intervalMs;
  }

  /** Reads all sources repeatedly until the signal. */
  async poll(signal: AbortSignal, onChange: () => void): Promise<void> {
    const api = this.#api;
    const repeat = async <Value>(source: Source<Value>, read: () => Promise<Value>) => {
      while (!signal.aborted) {
        try {
          Object.assign(source, { value: await read(), readAtMs: Date.now(), error: '' });
        } catch (error) {
          source.error = messageOf(error);
        }
        onChange();
        await pause(this.#intervalMs, undefined, { signal }).catch(() => {});
      }
    };
    await Promise.all([
      repeat(this.status, () => api.json('/v1/status/cluster')),
      repeat(this.problems, () => api.json('/v1/problems')),
      repeat(this.checks, async () =>
        (await api.json('/v1/health/state/any', { stale: '' })).toSorted(byWorst),
      ),
      repeat(this.members, async () => (await api.json('/v1/agent/members')) ?? []),
      repeat(this.events, () => readEvents(api, signal)),
    ]);
  }

  /** Why the source is not current, or ''. A request that hangs has no error yet. */
  problemOf({ error, readAtMs }: Source<unknown>, nowMs: number): string {
    const isLate = nowMs - readAtMs > this.#intervalMs + responseMsMax;
    return error || (isLate ? `no response from ${this.#api.base}` : '');
  }
}

function emptySource<Value>(): Source<Value> {
  return { value: null, readAtMs: Date.now(), error: '' };
}

async function readEvents(api: Api, signal: AbortSignal): Promise<HealthEvent[]> {
  const events: HealthEvent[] = [];
  for await (const record of withExitErrors(api, makeClient(api).read({ last: eventsMax, signal }))) {
    if ('Offset' in record) events.unshift(record);
  }
  return events;
}
