/**
 * Compares what watchers and readers get from views with complete reads at the leader, after random writes
 * and faults.
 */
import { setMaxListeners } from 'node:events';
import { expect, test } from 'vitest';
import { AccessControl } from '../../../../agent/api/acl/access-control.ts';
import { TableReader } from '../../../../agent/link/reads/table-reader.ts';
import { ExpectedError, isExpected } from '../../../../proto/errors.ts';
import type { CatalogAnswer, CatalogQuery, Rpc } from '../../../../proto/rpc/rpc.ts';
import { sleep } from '../../../../proto/runtime/tasks/notifier.ts';
import type { CatalogCommand } from '../../../../proto/schema/command.ts';
import { type TestServer, until } from '../../../server/cluster.ts';
import { serviceOf } from '../../../server/fsm-harness.ts';
import { saveSnapshot } from '../../../server/snapshots.ts';
import {
  allButPayroll,
  readAll,
  readServices,
  startAclCluster,
} from '../../../server/state/reads/acl-cluster.ts';
import { SeededRandom } from '../../../sim/machine/random.ts';

const pending = 'critical';
const queries: readonly CatalogQuery[] = [
  { of: 'nodes' },
  { of: 'checks' },
  { of: 'serviceNames' },
  { of: 'nodeChecks', node: 'n1' },
  { of: 'checksInState', states: ['warning', 'critical'] },
  { of: 'service', name: 'shop' },
  // Finds `shop` while no service has exactly this name.
  { of: 'service', name: 'Shop' },
  { of: 'instances', name: 'payroll' },
  { of: 'serviceChecks', name: 'shop' },
  { of: 'service', name: 'shop', select: { passing: true, tags: ['a'], pending } },
  { of: 'checks', select: { nodeMeta: [['rack', 'a']], filter: 'Status != warning', pending } },
];
const policies = [
  readAll,
  allButPayroll,
  `${readAll}service "shop" { policy = "deny" }`,
  `${readServices}node_prefix "n1" { policy = "read" }`,
];
const modes = ['default', 'stale', 'consistent'] as const;
const seeds = Number(process.env.ROLLCALL_VIEW_SEEDS ?? 1);

function randomWrite(random: SeededRandom): CatalogCommand {
  const isRare = random.unit() < 0.1;
  const node = isRare ? 'n0' : `n${Math.floor(random.unit() * 25)}`;
  const id = isRare ? 'a' : random.pick(['a', 'b']);
  const checkId = random.pick(['disk', 'http']);
  if (random.unit() < 0.2) {
    const target = random.pick([{}, { serviceId: id }, { checkId }]);
    return { kind: 'catalog.deregister', node, serviceId: '', checkId: '', ...target };
  }
  const name = random.pick(isRare ? ['Shop', 'shop'] : ['shop', 'shop', 'payroll']);
  const meta = { rack: random.pick(['a', 'a', 'b']) };
  const status = random.pick(['passing', 'passing', 'warning', 'critical']);
  const serviceId = random.pick(['', id]);
  return {
    kind: 'catalog.register',
    node: {
      name: node,
      id: '',
      address: '192.0.2.1',
      datacenter: 'dc1',
      taggedAddresses: null,
      meta,
      skipUpdate: false,
    },
    service: serviceId === '' ? null : serviceOf(id, { name, tags: [random.pick(['a', 'b'])] }),
    checks: [
      {
        node,
        id: checkId,
        name: '',
        notes: '',
        status,
        output: '',
        serviceId,
        serviceName: '',
        serviceTags: [],
        type: '',
        definition: {},
      },
    ],
  };
}

/** The connection of an agent. Its streams fail when it changes the server. */
function connect(first: TestServer) {
  let server = first;
  const streams = new Set<AbortController>();
  const changes = { called: 0, streamed: 0 };
  const rpc: Rpc = {
    send() {},
    async call(method, params, options) {
      const answer = await server.rpc.call(method, params, options);
      if ((answer as CatalogAnswer).changes?.keys.length) changes.called++;
      return answer;
    },
    async *stream(method, params, options) {
      const lost = new AbortController();
      streams.add(lost);
      options?.signal?.addEventListener('abort', () => lost.abort());
      for await (const item of server.rpc.stream(method, params, { ...options, signal: lost.signal })) {
        if ((item as { answer?: CatalogAnswer }).answer?.changes) changes.streamed++;
        yield item;
      }
      throw new ExpectedError('CONNECTION_LOST');
    },
  };
  const reconnect = (next: TestServer) => {
    server = next;
    for (const stream of streams) stream.abort();
    streams.clear();
  };
  return { rpc, reconnect, changes };
}

test.each(Array.from({ length: seeds }, (_, seed) => seed))(
  'views equal fresh reads across reconnects, leader changes, restores and changed policies (seed %i)',
  async (seed) => {
    const random = new SeededRandom(`views ${seed}`);
    const { cluster, clock, settle, wait, createToken, setRules } = await startAclCluster();
    let leader = await cluster.leader();
    const write = () =>
      until(cluster, leader.rpc.call('catalog.write', { body: randomWrite(random), idempotencyKey: null }));
    for (let count = 0; count < 100; count++) await write();
    const snapshot = { pieces: [] as Uint8Array[], restores: 0 };
    const { rpc, reconnect, changes } = connect(leader);
    const acl = new AccessControl({
      clock,
      rpc,
      node: 'web-1',
      isServer: false,
      config: { defaultPolicy: 'deny', downPolicy: 'extend-cache', tokenTtlMs: 0, keepsTokens: false },
      tokens: () => ({ initialManagement: '', agent: '', default: '', dns: '', agentRecovery: '' }),
    });
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const newClient = async (token: string, rules: string) => {
      await createToken(token, rules);
      return {
        token,
        access: await wait(Promise.resolve(acl.accessOf(token))),
        renewAccess: async () => {},
        signal: stop.signal,
      };
    };
    const clients = [await newClient('a', readAll), await newClient('b', allButPayroll)];
    snapshot.pieces = await until(cluster, saveSnapshot(leader.rpc, false));
    const watched = new TableReader('catalog', { rpc, clock, random });
    const asked = new TableReader('catalog', { rpc, clock, random });
    const cases = clients.flatMap((client) =>
      queries.map((query) => ({
        client,
        query,
        options: { mode: random.pick(modes), maxStaleMs: null },
        seen: null as CatalogAnswer | null,
      })),
    );
    const watchers = cases.map(async (one) => {
      while (!stop.signal.aborted) {
        try {
          const blocking = { index: BigInt(one.seen?.index ?? 0), waitMs: 600_000, digestOf: undefined };
          one.seen = await watched.block(one.client, one.query, one.options, blocking);
        } catch (error) {
          if (!isExpected(error)) throw error;
          await sleep(clock, 100, stop.signal);
        }
      }
    });

    const faults = {
      none() {},
      reconnect: () => reconnect(random.pick(cluster.servers)),
      policy: () => setRules(random.pick(clients).token, random.pick(policies)),
      async leaderChange() {
        const others = cluster.servers.filter((server) => server !== leader);
        cluster.network.partition([[leader.name], others.map(({ name }) => name)]);
        leader = await cluster.leader(others);
        await write();
        cluster.network.heal();
        await cluster.settle(12_000);
      },
      async restore() {
        const id = `restore-${snapshot.restores++}`;
        const steps = [
          { step: 'begin', id },
          ...snapshot.pieces.map((records, at) => ({ step: 'piece', id, number: at + 1, records }) as const),
          { step: 'finish', id, pieces: snapshot.pieces.length },
        ] as const;
        for (const step of steps) await until(cluster, leader.rpc.call('snapshot.restore', step));
      },
    };
    const names = Object.keys(faults) as Array<keyof typeof faults>;
    for (let round = 0; round < 25; round++) {
      const fault = names[round] ?? random.pick([...names, 'none', 'policy'] as const);
      await write();
      await faults[fault]();
      for (const client of clients)
        client.access = await until(cluster, Promise.resolve(acl.accessOf(client.token)));
      for (let count = random.pick([1, 3, 8]); count > 0; count--) await write();
      await settle();
      await settle();
      const compared = cases.map(async ({ client, query, options, seen }) => {
        const fresh = await leader.rpc.call(
          'catalog.query',
          { query, mode: 'consistent', maxStaleMs: null },
          { token: client.token },
        );
        const where = `round ${round}, ${fault}, ${client.token}, ${options.mode}, ${JSON.stringify(query)}`;
        const text = ({ index, rows }: CatalogAnswer) => JSON.stringify([index, rows]);
        expect(text(await asked.query(client, query, options)), where).toBe(text(fresh));
        expect(text(await watched.query(client, query, options)), where).toBe(text(fresh));
        expect(seen!.index, where).toBe(fresh.index);
        // A change of rights alone does not end a blocking query.
        if (seen!.rights === fresh.rights) expect(text(seen!), where).toBe(text(fresh));
      });
      await wait(Promise.all(compared));
    }
    stop.abort();
    await wait(Promise.all(watchers));
    expect(Math.min(changes.called, changes.streamed)).toBeGreaterThan(50);
  },
);
