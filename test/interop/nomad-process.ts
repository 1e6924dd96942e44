/** A Nomad agent in development mode, which registers its services with a rollcall agent. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa, type ResultPromise } from 'execa';
import { until } from '../e2e/agents.ts';
import { findProgram } from '../peers.ts';
import { freePort } from '../ports.ts';

export interface Allocation {
  readonly ID: string;
  readonly DesiredStatus: string;
}

export class NomadProcess {
  readonly url: string;
  readonly #process: ResultPromise;

  private constructor(url: string, process: ResultPromise) {
    this.url = url;
    this.#process = process;
  }

  /** Resolves when it can run jobs. `consul` has further keys of that block. */
  static async start(folder: string, consulPort: number, consul: object = {}): Promise<NomadProcess> {
    const ports = { http: await freePort(), rpc: await freePort(), serf: await freePort() };
    const config = {
      ports,
      bind_addr: '127.0.0.1',
      data_dir: join(folder, 'nomad'),
      log_level: 'warn',
      disable_update_check: true,
      consul: { address: `127.0.0.1:${consulPort}`, ...consul },
      client: {
        cpu_total_compute: 4_000,
        // Nomad gives a task a port without checking that it is free, and its default range is that of
        // `freePort`.
        min_dynamic_port: 32_000,
        max_dynamic_port: 32_767,
        options: {
          'driver.allowlist': 'raw_exec',
          // They would ask the metadata services of cloud providers.
          'fingerprint.denylist': 'env_aws,env_gce,env_azure,env_digitalocean',
        },
      },
    };
    const path = join(folder, 'nomad.json');
    await writeFile(path, JSON.stringify(config));
    const child = execa(findProgram('nomad')!, ['agent', '-dev', '-config', path], {
      reject: false,
      forceKillAfterDelay: 30_000,
    });
    const nomad = new NomadProcess(`http://127.0.0.1:${ports.http}`, child);
    await until('Nomad is ready', async () => {
      if (child.nodeChildProcess.exitCode !== null)
        throw new Error(`Nomad has exited: ${(await child).message}`);
      const nodes = await nomad.call<Array<{ Status: string }>>('GET', 'nodes').catch(() => []);
      return nodes[0]?.Status === 'ready';
    });
    return nomad;
  }

  /** `path` follows `/v1/`. Throws unless the status is 2xx. */
  async call<T>(method: string, path: string, body?: unknown): Promise<T> {
    const response = await fetch(`${this.url}/v1/${path}`, { method, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return (await response.json()) as T;
  }

  async run(hcl: string): Promise<void> {
    await this.call('POST', 'jobs', { Job: await this.call('POST', 'jobs/parse', { JobHCL: hcl }) });
  }

  allocations(job: string): Promise<Allocation[]> {
    return this.call('GET', `job/${job}/allocations`);
  }

  /** In development mode, it also stops its tasks. */
  async stop(): Promise<void> {
    this.#process.kill();
    await this.#process;
  }
}
