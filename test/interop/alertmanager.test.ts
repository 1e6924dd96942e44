/** The Alertmanager receiver against two real Alertmanagers. Their webhook shows what they send on. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '../e2e/agents.ts';
import { HttpServer } from '../http/server.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { freePort } from '../ports.ts';
import { alert, firing, resolved, send } from '../server/notify/deliver/receivers/notifications.ts';

const program = 'prometheus-alertmanager';

interface Notified {
  readonly peer: string;
  readonly status: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

class Peer {
  readonly url: string;
  readonly #args: readonly string[];
  #process: ChildProcess | null = null;

  constructor(folder: string, port: number) {
    this.url = `http://127.0.0.1:${port}`;
    this.#args = [
      `--config.file=${folder}/alertmanager.yml`,
      `--storage.path=${folder}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--cluster.listen-address=',
    ];
  }

  async start(): Promise<void> {
    this.#process = spawn(findProgram(program)!, this.#args, { stdio: 'ignore' });
    await until('Alertmanager is ready', async () => {
      const response = await fetch(`${this.url}/-/ready`).catch(() => null);
      return response?.ok === true;
    });
  }

  async stop(): Promise<void> {
    const child = this.#process;
    this.#process = null;
    if (child === null || child.exitCode !== null) return;
    const ended = once(child, 'exit');
    child.kill('SIGTERM');
    await ended;
  }

  /** `severity` of the alerts that are firing. */
  async firing(): Promise<string[]> {
    const response = await fetch(`${this.url}/api/v2/alerts`);
    const alerts = (await response.json()) as ReadonlyArray<{ labels: { severity: string } }>;
    return alerts.map(({ labels }) => labels.severity);
  }
}

describeWithPeers('Alertmanager', [program], () => {
  const notified: Notified[] = [];
  const people = new HttpServer(({ url, body }) => {
    const { alerts } = JSON.parse(body) as { alerts: Omit<Notified, 'peer'>[] };
    notified.push(...alerts.map((one) => ({ ...one, peer: url })));
  });
  let folder = '';
  let peers: Peer[] = [];

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'rollcall-alertmanager-'));
    const { port } = await people.listen();
    for (const name of ['one', 'two']) {
      const route = {
        receiver: 'people',
        group_wait: '100ms',
        group_interval: '200ms',
        repeat_interval: '1h',
      };
      const receivers = [
        {
          name: 'people',
          webhook_configs: [{ url: `http://127.0.0.1:${port}/${name}`, send_resolved: true }],
        },
      ];
      const peerFolder = await mkdtemp(join(folder, name));
      await writeFile(join(peerFolder, 'alertmanager.yml'), JSON.stringify({ route, receivers }));
      peers.push(new Peer(peerFolder, await freePort()));
    }
    await Promise.all(peers.map((peer) => peer.start()));
  });

  afterAll(async () => {
    await Promise.all(peers.map((peer) => peer.stop()));
    peers = [];
    people.close();
    await rm(folder, { recursive: true, force: true });
  });

  const config = () => ({ type: 'alertmanager', urls: peers.map(({ url }) => url) }) as const;
  const sentBy = (peer: string) => notified.filter((one) => one.peer === peer);

  test('each peer sends the failure and its end once, with the text', async () => {
    const labels = { 'cost-center': 'a "b" \\c', datacenter: 'dc1' };
    const name = 'Disk\n/var';
    const odd = { ...firing, alerts: [{ ...alert, name, labels }] };
    expect(await send(config(), odd)).toEqual({ kind: 'delivered', detail: 'HTTP 200' });
    await Promise.all(
      ['/one', '/two'].map((peer) => until(`${peer} sends it`, () => sentBy(peer).length > 0)),
    );
    await send(config(), odd);
    await send(config(), { ...resolved, alerts: [{ ...resolved.alerts[0]!, name, labels }] });
    for (const peer of ['/one', '/two']) {
      await until(`${peer} sends the end`, () => sentBy(peer).length > 1);
      expect(sentBy(peer)).toMatchObject([
        { status: 'firing', labels: { alertname: name, node: 'web-1', cost_center: 'a "b" \\c' } },
        { status: 'resolved', annotations: { summary: resolved.title, description: resolved.text } },
      ]);
    }
  });

  test('an Alertmanager that has restarted knows the alert after the next refresh', async () => {
    await send(config());
    const [first] = peers as [Peer, Peer];
    await first.stop();
    await first.start();
    expect(await first.firing()).toEqual([]);
    await send(config());
    expect(await first.firing()).toEqual(['critical']);
    await send(config(), resolved);
    for (const peer of peers) expect(await peer.firing()).toEqual([]);
  });

  test('the end of an older problem does not end the one that fires now', async () => {
    const sinceWallMs = Date.now() - 1_000;
    await send(config(), { ...firing, incident: 'newer', alerts: [{ ...alert, sinceWallMs }] });
    await send(config(), resolved);
    for (const peer of peers) expect(await peer.firing()).toEqual(['critical']);
  });

  test('another severity replaces the alert', async () => {
    await send(config(), { ...firing, number: 2, severity: 'warning' });
    for (const peer of peers) expect(await peer.firing()).toEqual(['warning']);
  });
});
