/** Nomad 1.11.3 runs jobs with rollcall in the place of Consul, while a webhook counts the notifications. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { HealthEvent } from '../../proto/schema/event.ts';
import { type TestAgent, TestFleet, until } from '../e2e/agents.ts';
import { CountingWebhook } from '../e2e/counting-webhook.ts';
import { describeWithPeers } from '../peers.ts';
import { NomadProcess } from './nomad-process.ts';

interface Deployment {
  readonly ID: string;
  readonly JobVersion: number;
  readonly Status: string;
  readonly TaskGroups: { readonly app: { readonly HealthyAllocs: number } };
}

const httpCheck = `check {
  name = "ready"
  type = "http"
  path = "/"
  interval = "1s"
  timeout = "10s"
}`;
const scriptCheck = `check {
  name = "script"
  type = "script"
  command = "/bin/true"
  interval = "2s"
  timeout = "10s"
}`;

function jobOf(name: string, count: number, script: string, checks: readonly string[]): string {
  return `job "${name}" {
    group "app" {
      count = ${count}
      network {
        port "http" {}
      }
      update {
        canary = 1
        min_healthy_time = "1s"
      }
      restart {
        attempts = 100
        delay = "2s"
      }
      task "main" {
        driver = "raw_exec"
        kill_timeout = "30s"
        config {
          command = "${process.execPath}"
          args = ["-e", "${script}"]
        }
        service {
          name = "${name}"
          port = "http"
          ${checks.join('\n')}
        }
      }
    }
  }`;
}

/**
 * Two instances that need three seconds to listen, and that exit only after their deregistration. Nomad
 * signals and deregisters an instance concurrently. On a busy machine, an instance that exits at once can
 * stay registered for more than 3 s, which rollcall notifies.
 */
function shopJob(version: number, agentUrl: string): string {
  const server = `http.createServer((_, response) => response.end('${version}'))`;
  const listen = `${server}.listen(process.env.NOMAD_PORT_http, process.env.NOMAD_IP_http)`;
  const services = `(await (await fetch('${agentUrl}/v1/agent/services')).text())`;
  const wait = `while (${services}.includes(process.env.NOMAD_ALLOC_ID)) await timers.promises.setTimeout(100)`;
  const stop = `process.on('SIGINT', async () => { ${wait}; process.exit() })`;
  return jobOf('shop', 2, `${stop}; setTimeout(() => ${listen}, 3000)`, [httpCheck, scriptCheck]);
}

describeWithPeers('Nomad', ['nomad'], () => {
  let webhook: CountingWebhook;
  let fleet: TestFleet;
  let agent: TestAgent;
  let nomad: NomadProcess;

  beforeAll(async () => {
    fleet = await TestFleet.create();
    webhook = new CountingWebhook();
    const url = await webhook.start();
    const receivers = ['default', 'delayed'].map((name) => ({ name, type: 'webhook', url }));
    const routes = [{ receiver: 'default' }, { receiver: 'delayed', delay: '30s' }];
    const config = join(fleet.folder, 'notify.json');
    await writeFile(config, JSON.stringify({ notify: { receivers, routes } }));
    [agent] = (await fleet.startServers(1, ['--config', config])) as [TestAgent];
    nomad = await NomadProcess.start(fleet.folder, agent.ports.http);
  });

  afterAll(async () => {
    await nomad?.stop();
    await fleet.stop();
    webhook.stop();
  });

  const instances = (query: string, count: number) =>
    fleet.until(
      `${count} instances of ${query}`,
      async () => (await agent.get<unknown[]>(`/v1/health/service/${query}`))?.length === count,
    );
  const deployment = (version: number, isReached: (found: Deployment) => boolean) =>
    until(`deployment of version ${version}`, async () => {
      const found = await nomad.call<Deployment | null>('GET', 'job/shop/deployment');
      return found?.JobVersion === version && isReached(found) && found;
    });
  const events = (query: string) =>
    fleet.until(`the events with ${query}`, () =>
      agent.get<HealthEvent[]>(`/v1/events?${query}&limit=1000&wait=0s`),
    );
  const lastOffset = async () => (await events('after=0')).at(-1)!.Offset;
  /**
   * Waits for `count` events after an offset, and returns the offset of the last. Polling the catalog could
   * miss a short state.
   */
  const logged = (service: string, kind: string, after: number, count = 1) =>
    fleet.until(`${count} events ${kind} of ${service}`, async () => {
      const found = await events(`after=${after}&kind=${kind}`);
      return found.filter(({ ServiceName }) => ServiceName === service)[count - 1]?.Offset;
    });

  async function deployRestartAndStop(): Promise<void> {
    await nomad.run(shopJob(0, agent.url));
    await deployment(0, ({ Status }) => Status === 'successful');
    await instances('shop?passing', 2);
    // rollcall waits 3 s for the checks of instances with this key, because they may fail while Nomad stops
    // them.
    const [instance] = (await agent.get<object[]>('/v1/catalog/service/shop'))!;
    expect(instance).toMatchObject({ ServiceMeta: { 'external-source': 'nomad' } });

    await nomad.run(shopJob(1, agent.url));
    const { ID } = await deployment(1, ({ TaskGroups }) => TaskGroups.app.HealthyAllocs === 1);
    await instances('shop?passing', 3);
    await nomad.call('POST', `deployment/promote/${ID}`, { DeploymentID: ID, All: true });
    await deployment(1, ({ Status }) => Status === 'successful');
    await instances('shop', 2);

    // The `ClientStatus` of a replaced allocation is still `running` for a moment after its deregistration.
    const running = (await nomad.allocations('shop')).filter(({ DesiredStatus }) => DesiredStatus === 'run');
    const beforeRestart = await lastOffset();
    await Promise.all(running.map((each) => nomad.call('POST', `client/allocation/${each.ID}/restart`, {})));
    await logged('shop', 'service.deregistered', beforeRestart, 2);
    await instances('shop?passing', 2);

    await nomad.call('DELETE', 'job/shop');
    await instances('shop', 0);
  }

  test('Nomad finds the DNS port, and that there is no service mesh', async () => {
    const [node] = await nomad.call<Array<{ ID: string }>>('GET', 'nodes');
    expect(await nomad.call('GET', `node/${node!.ID}`)).toMatchObject({
      Attributes: { 'consul.dns.port': `${agent.ports.dns}`, 'consul.grpc': '-1', 'consul.connect': 'false' },
    });
  });

  // Both jobs run at the same time, because the crash loop is notified only after the start period of one
  // minute.
  test('a crash loop is one notification, and a deployment, a canary, a restart and a stop are none', async () => {
    await nomad.run(jobOf('broken', 1, 'setTimeout(() => process.exit(1), 15000)', [httpCheck]));
    await deployRestartAndStop();
    for (const receiver of ['default', 'delayed'])
      await until(`the receiver ${receiver} is notified`, () => webhook.histories(receiver).size > 0);
    // One more crash, and the failure of the next run.
    const crash = await logged('broken', 'service.deregistered', await lastOffset());
    await logged('broken', 'check.changed', crash);

    const received = [...webhook.accepted.values()].map(
      ({ Receiver, Kind, Title }) => `${Receiver} ${Kind} ${Title}`,
    );
    expect(received.sort()).toEqual([
      expect.stringContaining('default firing ready (broken) on server-1 is down: '),
      expect.stringContaining('delayed firing ready (broken) on server-1 is down: '),
    ]);
    const opened = await agent.get<HealthEvent[]>('/v1/events?after=0&kind=problem.*');
    expect(new Set(opened?.map(({ ServiceName }) => ServiceName))).toEqual(new Set(['broken']));
  });
});
