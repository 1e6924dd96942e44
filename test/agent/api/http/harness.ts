// biome-ignore-all lint/suspicious/noTemplateCurlyInString: check templates use this syntax
/** The HTTP API on a real port, with a server in the same process. */
import { readFileSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import type { HttpContext, HttpGossip } from '../../../../agent/api/http/context.ts';
import { type ListenerOptions, type RunningHttp, startHttp } from '../../../../agent/api/http/server.ts';
import type { AgentConfig } from '../../../../agent/config/agent-config.ts';
import { settingTable } from '../../../../agent/config/settings/index.ts';
import type {
  Member,
  Membership,
  QueryRequest,
  QueryResult,
  UserEvent,
} from '../../../../agent/gossip/core/membership.ts';
import { LocalEvents } from '../../../../agent/gossip/events/local-events.ts';
import { RecentUserEvents } from '../../../../agent/gossip/events/user-events.ts';
import type { LocalServices } from '../../../../agent/local/local-services.ts';
import { ExpectedError } from '../../../../proto/errors.ts';
import type { Coordinate } from '../../../../proto/gossip/serf/coordinate.ts';
import type { FakeCheckTypes } from '../../../checks/fakes.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';
import { localHost, noFiles } from '../../local/harness.ts';
import { FakeServer } from './fake-server.ts';
import { realClock } from './real-clock.ts';

export function member(name: string, fields: Partial<Member> = {}): Member {
  return {
    name,
    address: { host: '127.0.0.4', port: 8301 },
    tags: { role: 'node', dc: 'dc1', id: `id-${name}` },
    state: 'alive',
    incarnation: 1,
    sinceWallMs: 0,
    vsn: [1, 5, 2, 2, 5, 4],
    ...fields,
  };
}

const agentConfig: Partial<AgentConfig> = {
  settingTable,
  nodeName: 'client1',
  pageHost: '',
  ports: {
    http: 8500,
    https: -1,
    readOnly: -1,
    statusPage: -1,
    remote: -1,
    serf: 8301,
    server: 8300,
    dns: 8600,
  },
  dnsHosts: ['127.0.0.1'],
  dnsDomains: ['consul'],
  allowedHosts: [],
  blockedEndpoints: [],
  writeNetworks: [],
  httpConnectionsPerClientMax: 0,
  responseHeaders: {},
  pendingStatus: 'critical',
  enableScriptChecks: false,
};

/** Checks run only when a request asks for it. */
function startLocal() {
  const host = localHost({ node: 'client1', kindClock: realClock });
  host.local.start(noFiles);
  return host;
}

export interface TestApi {
  readonly server: FakeServer;
  readonly local: LocalServices;
  /** The results of the checks. */
  readonly kinds: FakeCheckTypes;
  readonly members: Member[];
  readonly userEvents: RecentUserEvents;
  readonly localEvents: LocalEvents;
  readonly http: RunningHttp;
  readonly bugs: unknown[];
  readonly logged: string[];
  url(path: string): string;
  request(path: string, init?: RequestInit & { json?: unknown }): Promise<TestResponse>;
}

export interface TestResponse {
  readonly status: number;
  readonly text: string;
  readonly bytes: Buffer;
  readonly type: string | null;
  header(name: string): string | null;
  json(): unknown;
}

export async function startApi(
  {
    config = {},
    gossip = {},
    ...changes
  }: Partial<Omit<HttpContext, 'config' | 'gossip'>> & {
    readonly gossip?: Partial<HttpGossip> | null;
    readonly config?: Partial<AgentConfig>;
  } = {},
  /** The responses of the members to a query. */
  query: (request: QueryRequest) => QueryResult = () => ({ acks: [], answers: [] }),
  listener: ListenerOptions = {},
): Promise<TestApi> {
  const server = new FakeServer();
  const { local, kinds } = startLocal();
  const members = [member('client1')];
  const bugs: unknown[] = [];
  const logged: string[] = [];
  const userEvents = new RecentUserEvents({
    clock: realClock,
    node: 'client1',
    services: () => local.services(),
  });
  const localEvents = new LocalEvents(realClock);
  const context: HttpContext = {
    clock: realClock,
    random: new SeededRandom('http'),
    facts: {
      node: 'client1',
      nodeId: 'id-client1',
      datacenter: 'dc1',
      version: '0.1.0',
      server: false,
      nodeMeta: { env: 'test' },
      startedAtWallMs: Date.UTC(2026, 10, 22),
    },
    config: () => ({ ...agentConfig, ...config }) as AgentConfig,
    secrets: () => [],
    httpsCertificates: () => listener.https?.certificates() ?? null,
    acl: null,
    agentTokens: null,
    gossip: gossip && {
      membership: {
        ...fakeMembership(members, logged, (event) => userEvents.receive(event)),
        query: async (request) => query(request),
      },
      userEvents,
      localEvents,
      observedAddresses: () => [{ address: '192.0.2.1:8301', by: 'web-2', atWallMs: Date.UTC(2026, 10, 22) }],
      checkEventCounts: () => ({ sent: 3, omitted: 1, waiting: 0 }),
      keys: async () => {
        throw new ExpectedError('STOPPING');
      },
      keyRotation: noRotation,
      ...gossip,
    },
    rpc: server,
    local,
    repairs: {
      overdueAttemptOf: () => 0,
      begin: async () => ({ detail: '' }),
      end: async () => ({ detail: '', works: false }),
    },
    dnsAnswers: [3, 0, 0, 1],
    works: {
      find: () => undefined,
      report() {
        throw new ExpectedError('NOT_FOUND');
      },
    },
    savedFeeds: { read: () => undefined, write() {} },
    savedPage: valueInMemory(),
    cronReports: { submit: () => Promise.reject(new ExpectedError('NOT_FOUND', 'no cron job has this URL')) },
    linkStatus: () => ({
      known: [{ name: 's1', address: '127.0.0.1:8300' }],
      used: null,
      disconnectedSinceWallMs: Date.UTC(2026, 10, 22),
      lastFailure: 'connection refused',
    }),
    syncStatus: () => ({ comparedAtWallMs: null, failures: 2, lastFailure: 'No known Consul servers' }),
    saved: async () => {},
    journalLength: () => 7,
    raftStatus: () => null,
    diagnose: async () => ({ Node: 'web-1', Findings: [] }),
    orphansKilled: () => 2,
    refusedConnections: () => ({ http: 4 }),
    reload: async () => ({
      items: [{ item: 'check', id: 'web', change: 'added' }],
      live: [],
      restart: ['ports'],
    }),
    leave: async () => {
      logged.push('leave');
    },
    stop: () => logged.push('stop'),
    followLog: () => () => {},
    onBug: (error) => bugs.push(error),
    ...changes,
  };
  const http = await startHttp(context, { host: '127.0.0.1', port: 0 }, listener);
  onTestFinished(() => http.stop());
  const url = (path: string) => `http://127.0.0.1:${http.address.port}${path}`;
  const request: TestApi['request'] = async (path, { json, ...init } = {}) => {
    const body = json === undefined ? {} : { method: 'PUT', body: JSON.stringify(json) };
    const answer = await fetch(url(path), { redirect: 'manual', ...body, ...init });
    const bytes = Buffer.from(await answer.arrayBuffer());
    const text = bytes.toString();
    return {
      status: answer.status,
      text,
      bytes,
      type: answer.headers.get('content-type'),
      header: (name) => answer.headers.get(name),
      json: () => JSON.parse(text),
    };
  };
  return { server, local, kinds, members, userEvents, localEvents, http, bugs, logged, url, request };
}

/** Members are one second apart, in a row. */
export function valueInMemory<Value>() {
  let stored: Value | undefined;
  return {
    read: () => stored,
    write(value: Value) {
      stored = value;
    },
  };
}

function coordinateAt(seconds: number): Coordinate {
  return { vec: [seconds, 0, 0, 0, 0, 0, 0, 0], error: 1.5, adjustment: 0, height: 0.00001 };
}

const nothing = { state: 'none', step: null, reason: '', to: '', from: '' } as const;
const noRotation: HttpGossip['keyRotation'] = {
  status: () => nothing,
  start: async () => nothing,
  resume: () => nothing,
  abort: async () => nothing,
};

/** As in Serf, the sender of a user event receives it too. */
function fakeMembership(
  members: Member[],
  logged: string[],
  onUserEvent: (event: UserEvent) => void,
): Membership {
  let ltime = 0;
  return {
    members: () => [...members],
    member: (name) => members.find((member) => member.name === name),
    self: () => members[0]!,
    onChange: () => () => {},
    onUserEvent: () => () => {},
    join: async (addresses) => {
      logged.push(`join ${addresses.join(' ')}`);
      if (!addresses.includes('127.0.0.77')) return { joined: 1, failures: [] };
      return {
        joined: 0,
        failures: [
          { address: '127.0.0.77', message: 'dial tcp 127.0.0.77:8301: connect: connection refused' },
        ],
      };
    },
    leave: async () => {},
    forceLeave: async (name, { prune }) => {
      logged.push(`force-leave ${name}${prune ? ' prune' : ''}`);
      return members.some((member) => member.name === name);
    },
    setTags: async () => {},
    fireEvent: async (event) => {
      if (event.name.length + event.payload.length > 500) throw new ExpectedError('BAD_REQUEST');
      ltime += 1;
      onUserEvent({ ...event, ltime });
    },
    query: async () => ({ acks: [], answers: [] }),
    coordinates: async () => new Map(members.map(({ name }, n) => [name, coordinateAt(n)])),
    stats: async () => ({ health: 0 }),
    stop: async () => {},
  };
}

interface Recorded {
  readonly name: string;
  readonly target: string;
  readonly request: {
    readonly method: string;
    readonly path: string;
    readonly query?: string;
    readonly headers?: Record<string, string>;
    readonly body?: unknown;
  };
  readonly response: {
    readonly status: number;
    readonly headers: Record<string, string>;
    readonly body?: unknown;
    readonly bodyText?: string;
  };
}

/** Exchanges with a real Consul 1.8.7, by name. */
export function recordedExchanges(file: string): Map<string, Recorded> {
  const path = new URL(`../../../fixtures/consul/${file}.json`, import.meta.url);
  const { entries } = JSON.parse(readFileSync(path, 'utf8')) as { entries: Recorded[] };
  return new Map(entries.map((entry) => [entry.name, entry]));
}

/** Keys whose lists and maps have different contents in each run. */
const contents = /^(Node|Service)?(Meta|Tags|TaggedAddresses)$|^Definition$/;

/** The types of all values, without the values, which differ in each run. */
export function shapeOf(value: unknown, key = ''): unknown {
  if (value === null) return 'null';
  if (contents.test(key)) return Array.isArray(value) ? 'list' : 'map';
  if (Array.isArray(value)) return value.length === 0 ? [] : [shapeOf(value[0])];
  if (typeof value !== 'object') return typeof value;
  return Object.fromEntries(
    Object.entries(value as object)
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .map(([key, inner]) => [key, shapeOf(inner, key)]),
  );
}
