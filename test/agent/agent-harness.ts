/** A whole agent in this process, with real ports and its own folder. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import type { AgentConfig } from '../../agent/config/agent-config.ts';
import { loadConfig } from '../../agent/config/load.ts';
import { signatureOf } from '../../agent/config/sources/files.ts';
import { type Agent, startAgent } from '../../agent/run/agent.ts';
import { openHost } from '../../agent/run/daemon/real-host.ts';
import { configOrThrow } from '../../agent/run/daemon/run-agent.ts';
import { startServer } from '../../agent/run/daemon/start-server.ts';
import { TlsReloader } from '../../agent/run/daemon/tls-reloader.ts';
import { freePort } from '../ports.ts';
import { runningAgents } from './running-agents.ts';

export interface Answer {
  readonly status: number;
  readonly text: string;
  json<T>(): T;
}

export class AgentHarness {
  readonly folder = mkdtempSync(join(tmpdir(), 'agent-'));
  readonly lines: string[] = [];
  readonly #line = (text: string) => void this.lines.push(text);
  readonly #logger = {
    debug: this.#line,
    info: this.#line,
    warn: this.#line,
    error: this.#line,
    setLevel: () => {},
    follow: () => () => {},
  };
  readonly #tls = new TlsReloader();
  #port = 0;
  dnsPort = 0;
  /** Replace the default flags at the next start. */
  flags: Parameters<typeof loadConfig>[0]['flags'] = {};
  #agent: Agent | null = null;
  #release: () => Promise<void> = async () => {};

  /** By default the agent runs until the end of the test. */
  constructor(atEnd: (stop: () => Promise<void>) => void = onTestFinished) {
    atEnd(async () => {
      await this.stop();
      rmSync(this.folder, { recursive: true });
    });
  }

  get agent(): Agent {
    return this.#agent!;
  }

  /** Address of the HTTP API. */
  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  write(text: string): void {
    writeFileSync(join(this.folder, 'agent.yaml'), text);
  }

  /** Starts a cluster with one server. The data directory is kept between starts. */
  async start(): Promise<void> {
    this.#port = await freePort();
    this.dnsPort = await freePort();
    const logger = this.#logger;
    const config = await this.#read();
    const { host, folder } = await openHost(config, logger, this.#tls);
    this.#release = () => folder.release();
    this.#agent = await startAgent({
      config,
      host,
      folder,
      logger,
      startServer: config.server ? startServer : null,
      keys: config.encrypt === null ? [] : [config.encrypt],
      readConfig: () => this.#read(),
      configSignature: () => signatureOf([join(this.folder, 'agent.yaml')]),
      onEnd: () => {},
    });
    runningAgents.add(this);
  }

  /** Starts with the default configuration, and waits until its node can have sessions. */
  async startForSessions(): Promise<void> {
    this.write('{}');
    await this.start();
    const isRegistered = async () =>
      (await this.request('GET', '/v1/health/node/web-1')).text.includes('serfHealth');
    await vi.waitUntil(isRegistered, { timeout: 60_000 });
  }

  async stop(): Promise<void> {
    await this.#agent?.stop();
    this.#agent = null;
    runningAgents.delete(this);
    await this.#release();
    this.#release = async () => {};
  }

  async request(
    method: 'GET' | 'PUT' | 'POST' | 'DELETE',
    path: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<Answer> {
    const answer = await fetch(`${this.url}${path}`, {
      method,
      headers,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await answer.text();
    return { status: answer.status, text, json: () => JSON.parse(text) };
  }

  async #read(): Promise<AgentConfig> {
    const loaded = await loadConfig({
      paths: [join(this.folder, 'agent.yaml')],
      flags: {
        node: 'web-1',
        server: true,
        bootstrapExpect: 1,
        bind: '127.0.0.1',
        dataDir: join(this.folder, 'data'),
        httpPort: this.#port,
        dnsPort: this.dnsPort,
        serfPort: 0,
        serverPort: 0,
        ...this.flags,
      },
    });
    const config = configOrThrow(loaded, this.#logger);
    await this.#tls.use(config);
    return config;
  }
}
