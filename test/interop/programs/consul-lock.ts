/** `consul lock` with an HTTP server as its command, which responds with its process id. */
import type { TestAgent } from '../../e2e/agents.ts';
import { freePort } from '../../ports.ts';
import type { Cluster } from './cluster.ts';
import type { Instance } from './instance.ts';
import { PeerProcess, tryFetch } from './peer-process.ts';

export const commandLock = 'job/.lock';

export class ConsulLock implements Instance {
  readonly agent: TestAgent;
  process: PeerProcess | undefined;
  readonly #port: number;
  readonly #flags: readonly string[];

  private constructor(agent: TestAgent, port: number, flags: readonly string[]) {
    this.agent = agent;
    this.#port = port;
    this.#flags = flags;
  }

  /** One instance for each agent. They are not yet started. */
  static async create(
    { clients }: Pick<Cluster, 'clients'>,
    flags: readonly string[],
  ): Promise<ConsulLock[]> {
    const instances = [];
    for (const agent of clients) instances.push(new ConsulLock(agent, await freePort(), flags));
    return instances;
  }

  async start(): Promise<void> {
    const server = 'http.createServer((_, response) => response.end(String(process.pid)))';
    const command = [process.execPath, '-e', `${server}.listen(${this.#port}, '127.0.0.1')`];
    this.process = new PeerProcess(
      'consul',
      ['lock', '-shell=false', '-verbose', ...this.#flags, ...command],
      {
        env: { CONSUL_HTTP_ADDR: this.agent.url },
      },
    );
  }

  async kill(): Promise<void> {
    const pid = await this.#commandPid();
    const ended = this.process?.end();
    if (pid !== undefined) process.kill(pid, 'SIGKILL');
    await ended;
  }

  async handOver(): Promise<void> {
    await this.process?.end('SIGTERM');
  }

  async isActive(): Promise<boolean> {
    return (await this.#commandPid()) !== undefined;
  }

  async isStandby(): Promise<boolean> {
    return (
      this.process?.running === true && this.process.output.trim().endsWith('Attempting lock acquisition')
    );
  }

  async write(number: number): Promise<boolean> {
    return (await tryFetch(`${this.agent.url}/v1/kv/numbers/${number}`, { method: 'PUT' }))?.status === 200;
  }

  async readAll(): Promise<number[]> {
    const keys = (await this.agent.get<string[]>('/v1/kv/numbers/?keys')) ?? [];
    return keys.map((key) => Number(key.split('/')[1]));
  }

  async #commandPid(): Promise<number | undefined> {
    const response = await tryFetch(`http://127.0.0.1:${this.#port}`);
    return response && Number(response.body);
  }
}
