/**
 * The catalog of the benchmark. Each node has three instances with three checks each, and one check of its
 * own. Two fifths of the nodes run the service `large`; the other instances belong to the services `small-N`,
 * one for every five nodes. One node in a hundred has a critical check.
 */
import { Agent } from 'node:http';
import { host } from '../consul/cluster.ts';
import { send } from '../support/http-request.ts';

/** The check `s${slot}:${at}` of the node `node-${node}`. `slot` (the instance) and `at` are 0, 1 or 2. */
export interface CheckPlace {
  readonly node: number;
  readonly slot: number;
  readonly at: number;
}

export class Catalog {
  readonly nodes: number;
  readonly smallServices: number;
  readonly #output: string;
  /** Of the first check of each instance. */
  readonly #firstOutput: string;
  readonly #failing = new Set<number>();
  #changes = 0;

  constructor(nodes: number, outputBytes: number, firstOutputBytes = 0) {
    this.nodes = nodes;
    this.smallServices = Math.ceil(nodes / 5);
    this.#output = 'HTTP GET /health: 200 OK '.padEnd(outputBytes, 'x');
    this.#firstOutput = this.#output.padEnd(firstOutputBytes, 'x');
  }

  async load(port: number): Promise<void> {
    let next = 0;
    const work = async () => {
      while (next < this.nodes * 3) {
        const instance = next++;
        if (!(await register(port, this.#instance(Math.floor(instance / 3), instance % 3))))
          throw new Error('a registration failed while the catalog was loaded');
      }
    };
    await Promise.all(Array.from({ length: 64 }, work));
  }

  /**
   * Changes the status of a check of the first instance of a node; node 0 runs `large`. Resolves with false
   * if the write failed.
   */
  toggle(port: number, node: number, slot = 0): Promise<boolean> {
    const instance = node * 3 + slot;
    const wasFailing = this.#failing.delete(instance);
    if (!wasFailing) this.#failing.add(instance);
    return this.setStatus(port, { node, slot, at: 0 }, !wasFailing);
  }

  /** Makes a check of an instance critical or passing. Resolves with false if the write failed. */
  setStatus(port: number, { node, slot, at }: CheckPlace, isCritical: boolean): Promise<boolean> {
    const check = this.#check(slot, at, isCritical);
    return register(port, { ...nodeFields(node), SkipNodeUpdate: true, Check: check });
  }

  /** Fails an instance and recovers it 50 changes later. All instances get their turn. */
  change(port: number): Promise<boolean> {
    const serial = this.#changes++;
    const instance = ((Math.floor(serial / 100) * 50 + (serial % 50)) * 7_919) % (this.nodes * 3);
    return this.toggle(port, Math.floor(instance / 3), instance % 3);
  }

  #instance(node: number, slot: number) {
    const isLarge = slot === 0 && node < this.nodes * 0.4;
    const name = isLarge ? 'large' : `small-${(node * 3 + slot) % this.smallServices}`;
    const checks = [0, 1, 2].map((at) => this.#check(slot, at, node % 100 === 99 && slot === 2 && at === 2));
    const own = { CheckID: 'disk', Name: 'disk', Status: 'passing', Output: this.#output };
    const fields = nodeFields(node);
    return {
      ...fields,
      Service: {
        ID: `s${slot}`,
        Service: name,
        Port: 8_080 + slot,
        Tags: [`v${node % 3}`],
        Meta: fields.NodeMeta,
      },
      Checks: slot === 0 ? [...checks, own] : checks,
    };
  }

  #check(slot: number, at: number, isCritical: boolean) {
    return {
      CheckID: `s${slot}:${at}`,
      Name: `check ${at}`,
      ServiceID: `s${slot}`,
      Status: isCritical ? 'critical' : 'passing',
      Output: at === 0 ? this.#firstOutput : this.#output,
    };
  }
}

function nodeFields(node: number) {
  return {
    Node: `node-${node}`,
    Address: `10.1.${node >> 8}.${node & 255}`,
    NodeMeta: { rack: `r${node % 50}` },
  };
}

/**
 * All writes share 64 connections that stay open. Otherwise a short pause of a server would cause hundreds of
 * new connections.
 */
const agent = new Agent({ keepAlive: true, maxSockets: 64, scheduling: 'fifo' });

async function register(port: number, body: unknown): Promise<boolean> {
  const { status } = await send({ agent, host, port, method: 'PUT', path: '/v1/catalog/register' }, body);
  return status === 200;
}
