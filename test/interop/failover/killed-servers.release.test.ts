/** OpenTofu and Traefik, while the servers are killed one after the other. */
import { setTimeout as pause } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { describeWithPeers } from '../../peers.ts';
import { Cluster } from '../programs/cluster.ts';
import { OpenTofu } from '../programs/opentofu.ts';
import { Traefik } from '../programs/traefik.ts';
import { report, seconds } from './report.ts';

const event = 'servers killed, the leader twice';
let cluster: Cluster;

beforeEach(async () => {
  cluster = await Cluster.start(3, 2);
});
afterEach(() => cluster?.fleet.stop());

describeWithPeers('OpenTofu', ['tofu'], () => {
  test('a run keeps its lock and saves a state of 3 MB', async () => {
    const first = await OpenTofu.init(cluster.client, 'state');
    const second = await OpenTofu.init(cluster.clients[1]!, 'state');
    const text = await first.setText(3_000_000);
    await second.setText(10);
    try {
      await first.startApply();
      const session = await cluster.holder('state/.lock');
      await cluster.killServersInTurn(async () => {
        expect(await cluster.holder('state/.lock')).toBe(session);
        await expect(second.apply()).rejects.toThrow(/Error acquiring the state lock.*OperationTypeApply/s);
      });
      expect(await first.finishApply()).toContain('Apply complete!');
    } finally {
      await first.finishApply();
    }
    await cluster.killServersInTurn(async () => expect((await second.savedText()) === text).toBe(true));
    report('OpenTofu', event, 'lock kept, other runs refused, state of 3 MB saved and read');
  });
});

describeWithPeers('Traefik', ['traefik'], () => {
  test('it keeps its routes and follows changes', async () => {
    const traefik = new Traefik(cluster.client);
    const statuses: (number | undefined)[] = [];
    const delaysMs: number[] = [];
    let requests: Promise<void> | undefined;
    let isDone = false;
    try {
      await traefik.setRoute('steady', '/steady');
      await traefik.start();
      await expect.poll(() => traefik.status('/steady')).toBe(200);
      requests = (async () => {
        for (; !isDone; await pause(20)) statuses.push(await traefik.status('/steady'));
      })();
      await cluster.killServersInTurn(async () => {
        const startMs = performance.now();
        const path = `/version-${delaysMs.length}`;
        await traefik.setRoute('changing', path);
        await expect.poll(() => traefik.status(path)).toBe(200);
        delaysMs.push(performance.now() - startMs);
      });
    } finally {
      isDone = true;
      await requests;
      await traefik.stop();
    }
    expect(new Set(statuses)).toEqual(new Set([200]));
    const slowest = seconds(Math.max(...delaysMs));
    report('Traefik', event, `all ${statuses.length} requests routed, a new route within ${slowest}`);
  });
});
