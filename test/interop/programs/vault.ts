/** Vault with its data, its lock and its service in rollcall. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestAgent, until } from '../../e2e/agents.ts';
import { freePort } from '../../ports.ts';
import type { Cluster } from './cluster.ts';
import type { Instance } from './instance.ts';
import { PeerProcess, tryFetch } from './peer-process.ts';

export const vaultLock = 'vault/core/lock';

/** Both instances share this object, and the first one fills it. */
interface Secrets {
  keys?: string[];
  root_token?: string;
}

export class Vault implements Instance {
  readonly agent: TestAgent;
  process: PeerProcess | undefined;
  readonly #port: number;
  readonly #secrets: Secrets;

  private constructor(agent: TestAgent, port: number, secrets: Secrets) {
    this.agent = agent;
    this.#port = port;
    this.#secrets = secrets;
  }

  /** One instance for each client agent. They are not yet started. */
  static async create(cluster: Cluster): Promise<Vault[]> {
    const secrets = {};
    const instances = [];
    for (const agent of cluster.clients) {
      const port = await freePort();
      const clusterAddress = `127.0.0.1:${await freePort()}`;
      const consul = { address: `127.0.0.1:${agent.ports.http}` };
      const config = {
        storage: { consul: { ...consul, path: 'vault/' } },
        service_registration: { consul },
        listener: {
          tcp: { address: `127.0.0.1:${port}`, cluster_address: clusterAddress, tls_disable: true },
        },
        api_addr: `http://127.0.0.1:${port}`,
        cluster_addr: `https://${clusterAddress}`,
        disable_mlock: true,
      };
      await writeFile(join(agent.folder, 'vault.json'), JSON.stringify(config));
      instances.push(new Vault(agent, port, secrets));
    }
    return instances;
  }

  /** Also unseals it. The first start initializes the storage. */
  async start(): Promise<void> {
    const { folder } = this.agent;
    const process = new PeerProcess('vault', ['server', '-config=vault.json'], {
      cwd: folder,
      env: { HOME: folder },
    });
    this.process = process;
    await until('Vault listens', async () => {
      if (!process.running) throw new Error(`Vault has exited: ${process.output}`);
      return (await this.#health()) !== undefined;
    });
    const isFirst = this.#secrets.keys === undefined;
    if (isFirst) {
      Object.assign(
        this.#secrets,
        await this.call('PUT', 'sys/init', { secret_shares: 1, secret_threshold: 1 }),
      );
    }
    await this.call('PUT', 'sys/unseal', { key: this.#secrets.keys![0] });
    if (!isFirst) return;
    await until('Vault is active', () => this.isActive());
    await this.call('POST', 'sys/mounts/secret', { type: 'kv' });
  }

  async kill(): Promise<void> {
    await this.process?.end();
  }

  async handOver(): Promise<void> {
    await this.call('PUT', 'sys/step-down');
  }

  /** `sys/health` reads the storage, so it would hide an active Vault that has lost its agent. */
  async isActive(): Promise<boolean> {
    const response = await tryFetch(...this.#request('GET', 'sys/leader'));
    return response?.status === 200 && JSON.parse(response.body).is_self;
  }

  async isStandby(): Promise<boolean> {
    return (await this.#health()) === 429;
  }

  async write(number: number): Promise<boolean> {
    const response = await tryFetch(...this.#request('PUT', `secret/numbers/${number}`, { number }));
    return response?.status === 204;
  }

  async readAll(): Promise<number[]> {
    const { data } = await this.call<{ data: { keys: string[] } }>('GET', 'secret/numbers?list=true');
    return data.keys.map(Number);
  }

  /** `path` follows `/v1/`. Throws unless the status is 2xx. */
  async call<T>(method: string, path: string, body?: unknown): Promise<T> {
    const response = await fetch(...this.#request(method, path, body));
    const text = await response.text();
    if (!response.ok) throw new Error(`Vault: ${method} ${path}: ${response.status} ${text}`);
    return JSON.parse(text || 'null');
  }

  async #health(): Promise<number | undefined> {
    return (await tryFetch(...this.#request('GET', 'sys/health')))?.status;
  }

  #request(method: string, path: string, body?: unknown): [string, RequestInit] {
    const headers = { 'X-Vault-Token': this.#secrets.root_token ?? '' };
    return [`http://127.0.0.1:${this.#port}/v1/${path}`, { method, headers, body: JSON.stringify(body) }];
  }
}
