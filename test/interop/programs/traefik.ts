/** Traefik with its routes in keys of rollcall, and an HTTP server behind it. */
import { type TestAgent, until } from '../../e2e/agents.ts';
import { HttpServer } from '../../http/server.ts';
import { freePort } from '../../ports.ts';
import { PeerProcess, tryFetch } from './peer-process.ts';

export class Traefik {
  readonly #agent: TestAgent;
  readonly #backend = new HttpServer();
  #process: PeerProcess | undefined;
  #port = 0;

  constructor(agent: TestAgent) {
    this.#agent = agent;
  }

  async start(): Promise<void> {
    await this.#put('services/app/loadbalancer/servers/0/url', (await this.#backend.listen()).url);
    this.#port = await freePort();
    const flags = [
      `--entrypoints.web.address=127.0.0.1:${this.#port}`,
      `--providers.consul.endpoints=127.0.0.1:${this.#agent.ports.http}`,
      '--providers.providersThrottleDuration=100ms',
      '--global.checkNewVersion=false',
    ];
    this.#process = new PeerProcess('traefik', flags, { cwd: this.#agent.folder });
  }

  async setRoute(name: string, path: string): Promise<void> {
    await this.#put(`routers/${name}/service`, 'app');
    await this.#put(`routers/${name}/rule`, `Path(\`${path}\`)`);
  }

  async deleteRoute(name: string): Promise<void> {
    await this.#write('DELETE', `routers/${name}/?recurse`);
  }

  /** The status of a request through Traefik. */
  async status(path: string): Promise<number | undefined> {
    return (await tryFetch(`http://127.0.0.1:${this.#port}${path}`))?.status;
  }

  async stop(): Promise<void> {
    await this.#process?.end();
    this.#backend.close();
  }

  #put(key: string, body: string): Promise<unknown> {
    return this.#write('PUT', key, body);
  }

  /** A write may fail while the leader changes. */
  #write(method: string, key: string, body: string | null = null): Promise<unknown> {
    const url = `${this.#agent.url}/v1/kv/traefik/http/${key}`;
    return until(`${method} ${key}`, async () => (await tryFetch(url, { method, body }))?.status === 200);
  }
}
