/** A real server with access control, whose checks `check-a`, `check-b` … a test fails and repairs. */
import { randomUUID } from 'node:crypto';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Alert } from '../../../../agent/api/client/index.ts';
import { forward } from '../../../http/forward.ts';
import { serve } from '../../../http/serve.ts';
import { AgentHarness } from '../../agent-harness.ts';

export const polling = { timeout: 60_000, interval: 50 };

export class AlertingServer {
  readonly token: string = randomUUID();
  readonly harness = new AgentHarness();
  url = '';
  #failing = new Set<string>();

  static async start(): Promise<AlertingServer> {
    const server = new AlertingServer();
    const checks = [...'abcw'].map((name) => ({
      id: `check-${name}`,
      ttl: '1h',
      start_period: '0s',
      status: 'passing',
    }));
    const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: server.token } };
    server.harness.write(JSON.stringify({ acl, checks }));
    await server.harness.start();
    server.url = server.harness.url;
    server.harness.flags = { httpPort: Number(new URL(server.url).port) };
    const rows = async () => (await server.request('GET', '/v1/health/node/web-1')).text;
    await expect.poll(rows, polling).toContain('check-w');
    return server;
  }

  async request(method: 'GET' | 'PUT', path: string, body?: object) {
    const headers = { 'X-Consul-Token': this.token };
    const text = await (await fetch(this.url + path, { method, headers, body: JSON.stringify(body) })).text();
    return { text, json: <Result>(): Result => JSON.parse(text) };
  }

  /** Changes checks one after the other, and waits for the alert of each. */
  async set(results: Readonly<Record<string, 'pass' | 'warn' | 'fail'>>): Promise<void> {
    for (const [name, result] of Object.entries(results)) {
      await this.request('PUT', `/v1/agent/check/${result}/check-${name}`);
      if (result === 'fail') this.#failing.add(`check-${name}`);
      else this.#failing.delete(`check-${name}`);
      await this.openIds();
    }
  }

  /** Waits until exactly the failing checks have an alert, and returns the ids of those alerts. */
  async openIds(): Promise<string[]> {
    let alerts: Alert[] = [];
    const checks = async () => {
      alerts = (await this.request('GET', '/v1/events/problems?kind=alert.*')).json<Alert[]>();
      return new Set(alerts.map(({ Check }) => Check));
    };
    await expect.poll(checks, polling).toEqual(this.#failing);
    return alerts.map(({ Evidence }) => Evidence.ID).sort();
  }

  /** Copies the server's disk, and returns a function that goes back to that copy and so loses later events. */
  async backUp(): Promise<() => Promise<void>> {
    const [data, copy] = [join(this.harness.folder, 'data'), join(this.harness.folder, 'copy')];
    const failing = new Set(this.#failing);
    const replace = async (from: string, to: string) => {
      await this.harness.stop();
      rmSync(to, { recursive: true, force: true });
      cpSync(from, to, { recursive: true });
      await this.harness.start();
      this.#failing = new Set(failing);
    };
    await replace(data, copy);
    return () => replace(copy, data);
  }

  /** Starts a reverse proxy. `fail` drops its connections, and lets it answer with its own page, or with 0 work. */
  async proxy(): Promise<{ url: string; fail(status: number): void }> {
    let failure = 0;
    const proxy = await serve({
      raw: (incoming, response) => {
        if (failure === 0) forward(this.url + incoming.url, incoming, response);
        else response.writeHead(failure).end('<html>Not here</html>');
      },
    });
    const fail = (status: number) => {
      failure = status;
      proxy.listener.closeAllConnections();
    };
    return { url: proxy.url, fail };
  }

  /** Waits until a subscriber has acknowledged all alerts. */
  async untilAcknowledged(cursor: string): Promise<void> {
    const unread = async () => {
      const { Offset, PendingProblems } = (await this.request('GET', `/v1/events/cursors/${cursor}`)).json<{
        Offset: number;
        PendingProblems: number;
      }>();
      const later = await this.request('GET', `/v1/events?after=${Offset}&kind=alert.*`);
      return PendingProblems + later.json<Alert[]>().length;
    };
    await expect.poll(unread, polling).toBe(0);
  }
}
