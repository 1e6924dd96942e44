/** A host without an agent, which calls the servers over the real RPC protocol. */
import { connectRpc, makeRpcHost, type RpcConnection, type RpcHost } from '../../../proto/rpc/client.ts';
import type { Rpc } from '../../../proto/rpc/rpc.ts';
import type { Endpoint } from '../../../proto/runtime/host.ts';
import { rpcVia } from '../../../server/api/rpc/peer-connection.ts';
import type { SimHost } from '../machine/host.ts';
import type { VirtualProcess } from '../machine/process.ts';
import type { WholeSystem } from '../system/cluster.ts';

export const rpcPort = 8300;

export class Caller {
  readonly host: SimHost;
  readonly process: VirtualProcess;
  readonly #rpcHost: RpcHost;
  /** By site. */
  readonly #connections = new Map<string, Promise<RpcConnection>>();

  constructor(system: WholeSystem, name: string) {
    this.host = system.newMachine(name);
    this.process = this.host.boot();
    this.#rpcHost = makeRpcHost({
      clock: this.process,
      random: system.random.fork(`connections of ${name}`),
      network: system.tcp.ofProcess(this.host, this.process),
      identity: () => ({ kind: 'agent', node: name, nodeId: name, clusterId: '' }),
      onBug: (error) => system.noteBug(name, error),
    });
  }

  /** Calls the server at this site, and connects whenever there is no connection. */
  at(site: string): Rpc {
    return rpcVia({ connection: () => this.#connections.get(site) ?? this.#dial(site) });
  }

  connect(address: Endpoint, signal?: AbortSignal): Promise<RpcConnection> {
    return connectRpc(address, this.#rpcHost, signal && { signal });
  }

  #dial(site: string): Promise<RpcConnection> {
    const dialed = this.connect({ host: site, port: rpcPort });
    const forget = () => void this.#connections.delete(site);
    this.#connections.set(site, dialed);
    dialed.then((connection) => connection.onUnusable(forget), forget);
    return dialed;
  }
}
