/**
 * Polls the data of `rollcall top`: the counts, and the rows of the open tab. Each source is read
 * independently, so that members are still shown while no server responds.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../proto/errors.ts';
import type { ApiProblemPage } from '../../../proto/schema/api/lists.ts';
import { kindsWithoutProblems } from '../../../proto/schema/constants.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { ListedCheck, ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import type { ClusterStatus } from '../../api/http/ui/cluster-status-schemas.ts';
import type { GossipStatus } from '../../api/http/ui/gossip-status-schemas.ts';
import type { Api } from '../http-api.ts';
import {
  correctMembers,
  type ListedMember,
  readRemoteHosts,
  readUnreachable,
  unlessRemote,
} from '../member-list.ts';

export type TabName = 'problems' | 'checks' | 'members' | 'events';

export interface Source<Value> {
  /** The last response; null before the first one. */
  value: Value | null;
  /**
   * When the last response arrived, in Unix milliseconds. Before the first response, it is the start time.
   */
  readAtWallMs: number;
  /** Error message of the last request, or '' if it succeeded. */
  error: string;
}

/** Maximum number of rows fetched per tab. The user can reach other rows with the filter. */
const rowsMax = 200;
/** Maximum number of characters fetched of each output, for the details view. */
const outputMax = 16_384;
/**
 * How late an API response may be before `rollcall top` shows its data as stale. It must exceed the 3 s that
 * an agent needs to answer a status request while no server responds.
 */
const responseMsMax = 4_000;

export class ClusterData {
  readonly status = emptySource<ClusterStatus>();
  readonly gossip = emptySource<GossipStatus>();
  readonly problems = emptySource<ApiProblemPage>();
  readonly checks = emptySource<ListPage<ListedCheck>>();
  /** The first page of the remote hosts, with the counts of all. */
  readonly remote = emptySource<ListPage<ListedNode>>();
  /** The hosts that run although gossip may list them as failed. */
  readonly unreachable = emptySource<ReadonlySet<string>>();
  readonly members = emptySource<readonly ListedMember[]>();
  /** The most recent events, newest first. */
  readonly events = emptySource<readonly HealthEvent[]>();
  readonly #api: Api;
  readonly #intervalMs: number;
  #tab: TabName = 'problems';
  #filter = '';
  /** Aborted when the tab or the filter changes. */
  #selection = new AbortController();

  constructor(api: Api, intervalMs: number) {
    this.#api = api;
    this.#intervalMs = intervalMs;
  }

  /** Switches to another tab or filter. The matching rows are fetched at once, and then polled. */
  select(tab: TabName, filter: string): void {
    if (tab === this.#tab && filter === this.#filter) return;
    if (tab !== this.#tab && (tab === 'members' || tab === 'events')) Object.assign(this[tab], emptySource());
    [this.#tab, this.#filter] = [tab, filter];
    this.#selection.abort();
    this.#selection = new AbortController();
  }

  /** Polls all sources until `signal` aborts. */
  async poll(signal: AbortSignal, onChange: () => void): Promise<void> {
    const api = this.#api;
    signal.addEventListener('abort', () => this.#selection.abort(), { once: true });
    const repeat = async <Value>(source: Source<Value>, read: () => Promise<Value> | null, isList = true) => {
      while (!signal.aborted) {
        const wake = isList ? this.#selection.signal : signal;
        try {
          Object.assign(source, { value: await read(), readAtWallMs: Date.now(), error: '' });
        } catch (error) {
          source.error = messageOf(error);
        }
        onChange();
        await pause(this.#intervalMs, undefined, { signal: wake }).catch(() => {});
      }
    };
    const pageOf = (tab: TabName) =>
      tab === this.#tab ? { q: this.#filter, limit: `${rowsMax}`, output: `${outputMax}` } : { limit: '0' };
    const readMembers = async () => {
      const ofGossip = (await unlessRemote(api.json('/v1/agent/members'))) ?? [];
      const remote = readRemoteHosts(api);
      return [...(await correctMembers(ofGossip, remote, api)), ...((await remote) ?? [])];
    };
    const failedNames = () =>
      (this.gossip.value?.Members ?? []).filter(({ State }) => State === 'failed').map(({ Name }) => Name);
    const readRemote = () => api.json('/v1/lists/nodes', { remote: '', limit: `${rowsMax}` });
    const readEvents = async () =>
      (
        await api.json('/v1/events/search', {
          kind: kindsWithoutProblems,
          // The checks that go with a host would push everything else out of the list.
          filter: 'Cause != "cascade"',
          q: this.#filter,
          limit: `${rowsMax}`,
        })
      ).Events.map(({ Event }) => Event);
    await Promise.all([
      repeat(this.status, () => api.json('/v1/status/cluster'), false),
      repeat(this.gossip, () => unlessRemote(api.json('/v1/status/gossip')), false),
      repeat(this.problems, () => api.json('/v1/lists/problems', pageOf('problems'))),
      repeat(this.checks, () => api.json('/v1/lists/checks', { recorded: '', ...pageOf('checks') })),
      repeat(this.remote, readRemote, false),
      repeat(this.unreachable, () => readUnreachable(api, failedNames()), false),
      repeat(this.members, () => (this.#tab === 'members' ? readMembers() : null)),
      repeat(this.events, () => (this.#tab === 'events' ? readEvents() : null)),
    ]);
  }

  /**
   * Returns why the data from one API request is out of date, or '' if it is current. The data is also out of
   * date while the request hangs without an error.
   */
  problemOf({ error, readAtWallMs }: Source<unknown>, nowWallMs: number): string {
    const isLate = nowWallMs - readAtWallMs > this.#intervalMs + responseMsMax;
    return error || (isLate ? `no response from ${this.#api.base}` : '');
  }
}

function emptySource<Value>(): Source<Value> {
  return { value: null, readAtWallMs: Date.now(), error: '' };
}
