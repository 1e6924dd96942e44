/**
 * Sends the false RPC requests of the liar over its own connections, and gives false answers to the calls of
 * the servers.
 */
import type { z } from 'zod';
import { ExpectedError, isExpected } from '../../../proto/errors.ts';
import {
  connectRpc,
  type Handlers,
  makeRpcHost,
  type RpcConnection,
  type RpcHost,
  type RpcIdentity,
} from '../../../proto/rpc/client.ts';
import type { CallMethod, MessageMethod, RpcMethod, StreamMethod } from '../../../proto/rpc/rpc.ts';
import { agentAnswers } from '../../../proto/schema/rpc/agent-answers.ts';
import * as subjects from '../../../proto/schema/rpc/index.ts';
import type { WireMethod } from '../../../proto/schema/rpc/wire.ts';
import { methods } from '../../../server/api/rpc/methods/index.ts';
import { tokenOf, tokenPurposes } from '../system/enrollment.ts';
import { liarName } from './fleet.ts';
import { fromSchema } from './from-schema.ts';
import type { Values } from './values.ts';

const wires: Readonly<Record<RpcMethod, WireMethod>> = Object.assign(
  {},
  ...Object.entries(subjects).flatMap(([name, value]) => (name.endsWith('Rpc') ? [value] : [])),
);
const allMethods = Object.keys(wires) as RpcMethod[];
/**
 * The methods with which an agent reports something. Most other methods only read, or refuse every client
 * host.
 */
const reportingMethods = allMethods.filter(
  (name) =>
    /^(journal|liveness|node|targets)\.|^catalog\.write|^events\.read/.test(name) &&
    methods[name].access !== 'servers',
);
const writingMethods: readonly RpcMethod[] = ['journal.deliver', 'journal.compare', 'catalog.write'];
/** The share of the requests that add a silence. */
const silenceShare = 0.1;
const rpcPort = 8300;
const timeoutMs = 2_000;

export interface LyingRpcPorts extends Pick<RpcHost, 'clock' | 'random' | 'network' | 'keys' | 'onBug'> {
  newValues(): Values;
  count(what: string): void;
  /** Gets everything that the servers send to the liar. */
  onReceived(method: string, value: unknown): void;
}

export class LyingRpc {
  readonly #ports: LyingRpcPorts;
  /** By server and claimed identity. */
  readonly #connections = new Map<string, RpcConnection>();

  constructor(ports: LyingRpcPorts) {
    this.#ports = ports;
  }

  /** Sends one request. Resolves with the request if a server has accepted it, and otherwise with null. */
  async lie(values: Values): Promise<object | null> {
    const { random } = values;
    const method = random.chance(silenceShare)
      ? 'silence.put'
      : random.pick(random.pick([allMethods, reportingMethods, reportingMethods, writingMethods]));
    const token = random.chance(0.9)
      ? tokenOf(liarName, 'agent')
      : random.pick(['', ...tokenPurposes.map((purpose) => tokenOf(liarName, purpose))]);
    try {
      const connection = await this.#connect(values);
      const params = fromSchema(wires[method].params, values) as never;
      if (wires[method].kind === 'messages') {
        connection.send(method as MessageMethod, params);
        return null;
      }
      if (wires[method].kind === 'calls')
        this.#ports.onReceived(
          method,
          await connection.call(method as CallMethod, params, { token, timeoutMs }),
        );
      else {
        const abort = new AbortController();
        this.#ports.clock.after(timeoutMs, () => abort.abort());
        for await (const item of connection.stream(method as StreamMethod, params, {
          token,
          signal: abort.signal,
        }))
          this.#ports.onReceived(method, item);
      }
      if (reportingMethods.includes(method)) this.#ports.count('accepted reports');
      if (method === 'silence.put') this.#ports.count('accepted silences');
      return { method, params };
    } catch (error) {
      if (!isExpected(error)) this.#ports.onBug(error, method);
      this.#ports.onReceived(method, String(error));
      return null;
    }
  }

  async #connect(values: Values): Promise<RpcConnection> {
    const { random, known } = values;
    const { host } = random.pick(known.members.filter(({ tags }) => 'rc_port' in tags)).address;
    const identity: RpcIdentity = {
      kind: random.chance(0.02) ? 'server' : 'agent',
      node: random.chance(0.02) ? values.member().name : liarName,
      nodeId: values.speaker.tags.id!,
      clusterId: String(known.raft().cluster_id),
    };
    const key = JSON.stringify([host, identity]);
    const open = this.#connections.get(key);
    if (open?.usable) return open;
    const own = makeRpcHost({ ...this.#ports, identity: () => identity, handlers: this.#handlers() });
    const connection = await connectRpc({ host, port: rpcPort }, own);
    this.#connections.set(key, connection);
    return connection;
  }

  #handlers(): Handlers {
    const calls = Object.entries(agentAnswers).map(([method, { schema }]) => [
      method,
      async (params: unknown) => {
        this.#ports.onReceived(method, params);
        return this.#answer(method, schema);
      },
    ]);
    return { calls: Object.fromEntries(calls) };
  }

  #answer(method: string, schema: z.ZodType): unknown {
    const values = this.#ports.newValues();
    const { random } = values;
    // A server asks nothing else until it has seen the token.
    if (method === 'agent.token' && random.chance(0.9)) return { secret: tokenOf(liarName, 'agent') };
    this.#ports.count('false answers');
    if (random.chance(0.1)) return new Promise(() => {});
    if (random.chance(0.1))
      throw new ExpectedError(random.pick(['NO_LEADER', 'TOKEN_UNKNOWN', 'NODE_ID_IN_USE', 'STOPPING']));
    return fromSchema(random.chance(0.8) ? schema : random.pick(Object.values(agentAnswers)).schema, values);
  }
}
