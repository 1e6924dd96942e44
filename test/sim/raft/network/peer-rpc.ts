/** Calls to one server. Connects when there is no connection. */

import type { Rpc } from '../../../../proto/rpc/rpc.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import type { SimConnection } from './rpc-connection.ts';
import type { RpcClient, RpcNetwork } from './rpc-network.ts';

export class PeerRpc implements Rpc {
  readonly #network: RpcNetwork;
  readonly #client: RpcClient;
  readonly #address: () => Endpoint;
  #connection: Promise<SimConnection> | null = null;

  constructor(rpcNetwork: RpcNetwork, client: RpcClient, address: () => Endpoint) {
    this.#network = rpcNetwork;
    this.#client = client;
    this.#address = address;
  }

  call: Rpc['call'] = async (method, params, options) => {
    return (await this.#connected()).call(method, params, options);
  };

  stream: Rpc['stream'] = (method, params, options) => {
    const connected = () => this.#connected();
    return (async function* () {
      yield* (await connected()).stream(method, params, options);
    })();
  };

  send: Rpc['send'] = (method, params) => {
    this.#connected().then(
      (connection) => connection.send(method, params),
      () => {},
    );
  };

  #connected(): Promise<SimConnection> {
    if (this.#connection === null) {
      const dialed = this.#network.dial(this.#client, this.#address());
      const forget = () => {
        if (this.#connection === dialed) this.#connection = null;
      };
      dialed.then((connection) => connection.onUnusable(forget), forget);
      this.#connection = dialed;
    }
    return this.#connection;
  }
}
