/**
 * Runs one seeded sequence of requests against a real server in virtual time, and collects what must never
 * happen.
 */

import { rootCertificates } from 'node:tls';
import { inspect } from 'node:util';
import { decode, encode } from '../../../proto/encoding/codec.ts';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import { everyEvent } from '../../../proto/filter/event-filter.ts';
import { forwardedRoutes } from '../../../proto/rpc/forwarded-routes.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { localRpc } from '../../../server/api/rpc/in-process.ts';
import { decodeCommand } from '../../../server/state/fsm/command.ts';
import { Fsm } from '../../../server/state/fsm/fsm.ts';
import { hasDepthAtMost } from '../../../server/state/fsm/plain-data.ts';
import { isRestored, recordsIn } from '../../../server/state/fsm/restore-snapshot.ts';
import { captureState, encodeState, StateBuilder } from '../../../server/state/fsm/snapshot.ts';
import type { State } from '../../../server/state/fsm/state.ts';
import { startApi, type TestApi } from '../../agent/api/http/harness.ts';
import { hostOf, joinTokenOf } from '../../server/api/enrollment/fixtures.ts';
import { forwarded } from '../../server/api/rpc/forwarded.ts';
import { TestCluster, type TestServer } from '../../server/cluster.ts';
import { TestReceivers, webhook } from '../../server/notify/receivers.ts';
import { StateSubscriber } from '../../server/state/state-subscriber.ts';
import { SeededRandom } from '../../sim/machine/random.ts';
import { agents, generators, managementSecret, type Request, siteSetup } from './generators.ts';
import { mutate } from './mutate.ts';

export const sequenceLength = 500;
/** Requests between two examinations of the state. */
const roundLength = 100;

const allGenerators = Object.entries(generators).flatMap(([kind, list]) =>
  list.map((make) => ({ kind, make })),
);

/** These calls wait for WebCrypto, which does not run in virtual time. */
const realTimeMethods: ReadonlySet<string> = new Set(['acl.login', 'acl.write']);

/** Only servers may call these methods. */
const serverMethods: ReadonlySet<string> = new Set([
  'enrollment.enroll',
  'enrollment.readmit',
  'enrollment.readmitRemote',
]);

const httpReads = [
  ...[
    '/v1/catalog/nodes',
    '/v1/catalog/services',
    '/v1/health/state/any',
    '/v1/health/service/shop',
    '/v1/silences',
  ],
  ...['/v1/problems', '/v1/session/list', '/v1/kv/?recurse', '/v1/operator/autopilot/configuration'],
];
const rpcReads: ReadonlyArray<readonly [string, object]> = [
  // The routes that need the name of a node or target are left out.
  ...Object.keys(forwardedRoutes)
    .filter((route) => /^GET (?!.*(explain|\}))/.test(route))
    .map((route) => [route, forwarded('choices&grouped')] as const),
  ...['fleet.list', 'acl.list', 'cursor.list'].map((method) => [method, {}] as const),
  ['events.history', { node: 'web-1', check: 'door', sinceWallMs: 0 }],
  [
    'availability.report',
    {
      kind: '',
      names: [],
      text: '',
      sinceWallMs: 0,
      untilWallMs: null,
      dayStartsWallMs: [],
      withIncidents: true,
      offset: 0,
      limit: null,
    },
  ],
];

/** One HTTP listener for all sequences. */
export class Fuzzer {
  /** The kinds of commands that the state machine has accepted after a request of their own generator. */
  readonly committed = new Set<string>();
  notifications = 0;
  #api!: TestApi;
  #sequence!: Sequence;

  static async start(): Promise<Fuzzer> {
    const fuzzer = new Fuzzer();
    const rpc = { call: (method: string, params: unknown) => fuzzer.#sequence.call(method, params) } as Rpc;
    fuzzer.#api = await startApi({ rpc, onBug: (error, path) => fuzzer.#sequence.fail(path, error) });
    return fuzzer;
  }

  /** Returns the first fault of the sequence with its stack, or null. */
  run(seed: number): Promise<string | null> {
    this.#sequence = new Sequence(seed, this.#api, this);
    return this.#sequence.run();
  }
}

class Sequence {
  readonly #seed: number;
  readonly #api: TestApi;
  readonly #totals: Fuzzer;
  readonly #random: SeededRandom;
  readonly #cluster: TestCluster;
  readonly #accepted = new Set<string>();
  readonly #events: HealthEvent[] = [];
  #server!: TestServer;
  /** Loaded from the last snapshot. It gets all later entries too, like a server that has restarted. */
  #copy: Fsm | null = null;
  #pieces: Uint8Array[] = [];
  #subscribers: StateSubscriber[] = [];
  #sent = 0;
  #last: Request | null = null;
  #fault: string | null = null;

  constructor(seed: number, api: TestApi, totals: Fuzzer) {
    this.#seed = seed;
    this.#api = api;
    this.#totals = totals;
    this.#random = new SeededRandom(`requests ${seed}`);
    this.#cluster = new TestCluster(`requests ${seed}`);
  }

  fail(where: string, error: unknown): void {
    const text = error instanceof Error ? error.stack : String(error);
    this.#fault ??= `seed ${this.#seed}, request ${this.#sent}, ${where}: ${text?.slice(0, 900)}\nlast request: ${inspect(this.#last, { depth: 7, breakLength: Infinity, compact: true, maxStringLength: 40, maxArrayLength: 4 })}`;
  }

  async run(): Promise<string | null> {
    const receivers = new TestReceivers({ receivers: [webhook('ops')] });
    const onRejection = (error: unknown) => this.fail('a task of the leader', error);
    process.on('unhandledRejection', onRejection);
    try {
      await this.#start(receivers);
      while (this.#sent < sequenceLength && this.#fault === null) {
        await this.#examine();
        for (let n = 0; n < roundLength && this.#fault === null; n++) await this.#sendNext();
        await this.#letTimePass();
      }
      await this.#examine();
    } catch (error) {
      this.fail('the sequence', error);
    }
    process.off('unhandledRejection', onRejection);
    this.#server.crash();
    this.#totals.notifications += receivers.received.length;
    return this.#fault;
  }

  /** Encodes the parameters as on the network, and advances the time until the answer. */
  async call(method: string, params: unknown): Promise<unknown> {
    const isFromServer = serverMethods.has(method);
    const options = isFromServer ? {} : { token: managementSecret };
    // An agent may only write its own node id.
    const { identity, nodeId = identity?.nodeId } = params as {
      identity?: { nodeId?: string };
      nodeId?: string;
    };
    const peer = {
      nodeId: typeof nodeId === 'string' ? nodeId : 'id-web-1',
      node: 'web-1',
      kind: 'agent',
      clusterId: '',
    } as const;
    const rpc = isFromServer ? this.#server.rpc : localRpc(this.#server.handlers!, peer, this.#cluster.clock);
    const answer = rpc.call(method as never, overNetwork(params) as never, options);
    let isOver = false;
    const over = () => {
      isOver = true;
    };
    answer.then(over, over);
    for (let step = 0; !isOver; step++) {
      const isReal = realTimeMethods.has(method) && step < 2_000;
      await this.#cluster.settle(isReal ? 0.05 : Math.min(2 ** step, 500));
    }
    return answer;
  }

  async #start(receivers: TestReceivers): Promise<void> {
    const cluster = this.#cluster;
    cluster.notify = () => receivers;
    cluster.appliedNotify = {
      files: () => [],
      admit: async (resolved) => ({ resolved, secrets: [] }),
      makeReceiver: (config) => receivers.makeReceiver(config),
      ping: (url) => receivers.ping(url),
    };
    cluster.logger = { ...cluster.logger, error: (text) => this.fail('the log', text) };
    cluster.authority = {
      ...{
        ca: rootCertificates[0]!,
        caKey: '',
        datacenter: 'dc1',
        certificateTtlMs: 1,
        issue: async () => '',
      },
      initial: { host: hostOf('s1', 'server'), caFingerprint: 'ca', joinTokens: [joinTokenOf('join')] },
    };
    this.#server = await cluster.grow(1, {
      acl: { defaultPolicy: 'deny', initialManagement: managementSecret },
      remoteUrl: 'https://rollcall.example.com',
    });
    await cluster.settle(1_000);
    // Only after a restore does a certificate enroll a host.
    if (this.#seed % 2 === 1) {
      const restored = { kind: 'events.skip', to: 1_000, reason: 'restored' } as const;
      await Promise.all([this.#server.consensus.raftNode.propose(restored), cluster.settle(1_000)]);
    }
    for (const name of agents) this.#setMember(name, 'alive');
    this.#watchCommands();
    for (const { to, body } of siteSetup) await this.call(to, body);
  }

  #setMember(name: string, state: 'alive' | 'failed' | 'left'): void {
    this.#server.gossip.setMember(name, { id: `id-${name}`, host: '192.0.2.1', state });
  }

  #watchCommands(): void {
    const { fsm, raftNode } = this.#server.consensus;
    const apply = fsm.apply.bind(fsm);
    this.#subscribers = [everyEvent, { ...everyEvent, statuses: ['critical', 'alive'] }].map(
      (filter) => new StateSubscriber(fsm, { filter, hasServices: filter === everyEvent }),
    );
    fsm.apply = (entry) => {
      try {
        const applied = apply(entry);
        if (applied.result?.error === null) this.#accepted.add(applied.result.kind);
        this.#events.push(...applied.events);
        const ofCopy = this.#copy?.apply(entry) ?? applied;
        if (JSON.stringify(ofCopy.events) !== JSON.stringify(applied.events))
          throw new Error('the restored copy has other events');
        return applied;
      } catch (error) {
        this.fail(`applying ${decodeCommand(entry.data, entry.index).body.kind}`, error);
        // The sequence ends here. Throwing again would end the whole run.
        (fsm.state as State).index = entry.index;
        return { result: null, events: [], trimmedTo: null, gap: null };
      }
    };
    // The schema of a request must refuse what that of its command would, and the leader's own commands must
    // always pass.
    const propose = raftNode.propose.bind(raftNode);
    raftNode.propose = (body, key, bytesMax) => {
      const result = propose(body, key, bytesMax);
      result.catch(
        (error: Error) => error.message.startsWith('invalid command') && this.fail('proposing', error),
      );
      return result;
    };
  }

  async #sendNext(): Promise<void> {
    const random = this.#random;
    const { kind, make } = random.pick(allGenerators);
    const { state } = this.#server.consensus.fsm;
    const request = make({ random, state, wallMs: this.#cluster.clock.wallMs(), pieces: this.#pieces });
    for (let n = random.pick([0, 0, 1, 1, 1, 3]); n > 0; n--) mutate(random, request.body);
    if (random.chance(0.02))
      this.#setMember(random.pick(agents), random.pick(['alive', 'alive', 'failed', 'left']));
    this.#accepted.clear();
    this.#sent += 1;
    this.#last = request;
    await this.#send(request);
    // Clients repeat requests, and then the state machine compares the new row with the stored one.
    if (this.#accepted.has(kind) && random.chance(0.6)) await this.#send(request);
    if (this.#accepted.has(kind)) this.#totals.committed.add(kind);
  }

  async #send({ to, body }: Request): Promise<void> {
    const [method, path] = to.split(' ') as [string, string?];
    try {
      if (path === undefined || to in forwardedRoutes) await this.call(to, withEncodedParts(body));
      else await this.#api.request(path, { method, json: body });
    } catch (error) {
      if (!isExpected(error)) this.fail(to, error);
    }
  }

  /** Lets notifications, sessions and cron jobs become due. */
  async #letTimePass(): Promise<void> {
    if (this.#fault === null)
      await this.#cluster.settle(
        this.#random.pick([1_000, 1_000, 2_000, 2_000, 2_000, 12_000, 12_000, 70_000]),
      );
  }

  async #examine(): Promise<void> {
    if (this.#fault !== null) return;
    const { state } = this.#server.consensus.fsm;
    for (const subscriber of this.#subscribers) {
      const difference = subscriber.catchUp(this.#events);
      if (difference !== '') throw new Error(`${subscriber}: ${difference}`);
    }
    const view = captureState(state);
    const saved = textOf(state);
    if (this.#copy !== null && textOf(this.#copy.state) !== saved)
      throw new Error('the restored copy has diverged');
    const builder = new StateBuilder();
    for (const piece of encodeState(view)) builder.addPiece(piece);
    this.#copy = new Fsm({
      logId: '',
      membership: { voters: [], outgoing: null, learners: [], addresses: {} },
    });
    this.#copy.replace(builder.finish());
    if (textOf(this.#copy.state) !== saved) throw new Error('the restored copy differs from the original');

    // An operator must be able to restore whatever the servers have stored.
    this.#pieces = [...encodeState({ ...view, records: [...view.records].filter(isRestored) })];
    for (const [at, piece] of this.#pieces.entries()) recordsIn(at + 1, piece, state.level);
    if (this.#pieces.length > 1) this.#pieces = [];

    // A restored snapshot may have taken rights from the token of the fuzzer.
    const unlessDenied = (error: unknown) =>
      isExpected(error, 'PERMISSION_DENIED') ? null : Promise.reject(error);
    for (const [method, params] of rpcReads) encode(await this.call(method, params).catch(unlessDenied));
    for (const path of httpReads) {
      const { status, text } = await this.#api.request(path);
      if (status >= 500) this.fail(path, new ExpectedError('INTERNAL', text));
    }
  }
}

/** A value that is too deep to encode still arrives from the agent in the process of a server. */
function overNetwork(params: unknown): unknown {
  try {
    return decode(encode(params));
  } catch {
    return params;
  }
}

function textOf(state: Readonly<State>): string {
  return JSON.stringify([...captureState(state).records]);
}

/**
 * The generators have applied definitions and the records of a snapshot as objects, so that their fields are
 * mutated too.
 */
function withEncodedParts(body: {
  definitions?: unknown;
  notify?: unknown;
  step?: unknown;
  records?: unknown;
}): object {
  if (body.step === 'piece')
    return { ...body, records: hasDepthAtMost(body, 100) ? encode(body.records) : null };
  if (!Array.isArray(body.definitions)) return body;
  return {
    ...body,
    ...(body.notify !== undefined && { notify: JSON.stringify(body.notify) }),
    definitions: body.definitions.map((each) => ({ ...each, source: JSON.stringify(each?.source) })),
  };
}
