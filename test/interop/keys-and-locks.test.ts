/**
 * Vault, OpenTofu, Traefik and Consul's command line use keys and sessions. Failures of hosts and servers are
 * in `failover/`.
 */
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { until } from '../e2e/agents.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { Cluster } from './programs/cluster.ts';
import { ConsulLock } from './programs/consul-lock.ts';
import { OpenTofu } from './programs/opentofu.ts';
import { Traefik } from './programs/traefik.ts';
import { Vault } from './programs/vault.ts';

let cluster: Cluster;

beforeAll(async () => {
  cluster = await Cluster.start(1, 2);
});
afterAll(() => cluster?.fleet.stop());

describeWithPeers('Vault', ['vault'], () => {
  test('the standby takes over after a step-down, with all secrets and the tag "active"', async () => {
    const [first, second] = (await Vault.create(cluster)) as [Vault, Vault];
    onTestFinished(async () => void (await Promise.all([first.kill(), second.kill()])));
    const activeNodes = async () => {
      const rows = await cluster.client.get<{ Node: string }[]>('/v1/catalog/service/vault?tag=active');
      return rows?.map(({ Node }) => Node);
    };
    await first.start();
    await second.start();
    const secret = { text: 'x'.repeat(300_000) };
    await first.call('PUT', 'secret/app/large', secret);
    await first.call('PUT', 'secret/app/deleted', { text: 'x' });
    await first.call('PUT', 'secret/app/folder/small', { text: 'x' });
    await first.call('DELETE', 'secret/app/deleted');
    await expect.poll(activeNodes).toEqual([first.agent.name]);
    expect(await second.isStandby()).toBe(true);

    await first.handOver();
    await until('the second Vault is active', () => second.isActive());
    expect(await first.isStandby()).toBe(true);
    expect(await second.call('GET', 'secret/app/large')).toMatchObject({ data: secret });
    expect(await second.call('GET', 'secret/app?list=true')).toMatchObject({
      data: { keys: ['folder/', 'large'] },
    });
    expect(await second.write(1)).toBe(true);
    await expect.poll(activeNodes).toEqual([second.agent.name]);
  });
});

describeWithPeers('OpenTofu', ['tofu'], () => {
  test('a state of 3 MB is saved in chunks, which the next run replaces', async () => {
    const tofu = await OpenTofu.init(cluster.client, 'tofu/large');
    const chunks = () => cluster.keys('tofu/large/tfstate.');
    await tofu.setText(3_000_000);
    await tofu.apply();
    const firstChunks = await chunks();
    expect(firstChunks).toHaveLength(6);

    const text = await tofu.setText(3_000_000);
    await tofu.apply();
    expect((await tofu.savedText()) === text).toBe(true);
    expect(await chunks()).toHaveLength(6);
    expect(await chunks()).not.toContain(firstChunks[0]);
  });

  test('a second run is refused until the first one has released the lock', async () => {
    const first = await OpenTofu.init(cluster.client, 'tofu/shared');
    const second = await OpenTofu.init(cluster.clients[1]!, 'tofu/shared');
    onTestFinished(async () => void (await first.finishApply()));
    await first.setText(10);
    const text = await second.setText(10);
    await first.startApply();
    await expect(second.apply()).rejects.toThrow(/Error acquiring the state lock.*OperationTypeApply/s);

    expect(await first.finishApply()).toContain('Apply complete! Resources: 1 added');
    expect(await second.apply()).toContain('1 destroyed');
    expect(await first.savedText()).toBe(text);
    expect(await cluster.keys('tofu/shared')).toEqual(['tofu/shared']);
  });
});

describeWithPeers('Traefik', ['traefik'], () => {
  test('its routes follow keys that are written, changed and deleted', async () => {
    const traefik = new Traefik(cluster.client);
    onTestFinished(() => traefik.stop());
    const statuses = () => Promise.all(['/old', '/new', '/other'].map((path) => traefik.status(path)));
    await traefik.setRoute('shop', '/old');
    await traefik.start();
    await expect.poll(statuses).toEqual([200, 404, 404]);
    await traefik.setRoute('shop', '/new');
    await traefik.setRoute('other', '/other');
    await expect.poll(statuses).toEqual([404, 200, 200]);
    await traefik.deleteRoute('shop');
    await expect.poll(statuses).toEqual([404, 404, 200]);
  });
});

describeWithPeers('the command line of Consul', ['consul'], () => {
  const consul = async (command: string, input = '') => {
    const env = { CONSUL_HTTP_ADDR: cluster.client.url };
    return (await execa(findProgram('consul')!, command.split(' '), { env, input })).stdout;
  };

  async function locks(count: number, ...flags: string[]): Promise<ConsulLock[]> {
    const clients = Array.from({ length: count }, (_, at) => cluster.clients[at % 2]!);
    const instances = await ConsulLock.create({ clients }, flags);
    onTestFinished(async () => void (await Promise.all(instances.map((instance) => instance.kill()))));
    return instances;
  }

  test.each([1, 2])(
    'consul lock -n %i starts one more command only after another has ended',
    async (limit) => {
      const flags = ['-n', `${limit}`, `limit-${limit}`];
      const [waiting, ...holders] = (await locks(limit + 1, ...flags)) as [ConsulLock, ...ConsulLock[]];
      for (const holder of holders) {
        await holder.start();
        await until('the command runs', () => holder.isActive());
      }
      await waiting.start();
      await expect(consul(`lock -timeout=500ms ${flags.join(' ')} true`)).rejects.toThrow(
        'timeout during lock acquisition',
      );
      await until('it waits for the lock', () => waiting.isStandby());

      await holders[0]!.handOver();
      await until('the waiting command runs', () => waiting.isActive());
      for (const holder of [waiting, ...holders]) await holder.handOver();
      expect(await cluster.keys(`limit-${limit}/.lock`)).toEqual([]);
    },
  );

  test('consul lock stops its command when the session is destroyed', async () => {
    const [lock] = (await locks(1, 'lost')) as [ConsulLock];
    await lock.start();
    await until('the command runs', () => lock.isActive());
    await cluster.client.fetch('PUT', `/v1/session/destroy/${await cluster.holder('lost/.lock')}`);
    await until('consul lock has exited', () => !lock.process!.running);
    expect(lock.process!.output).toContain('Lock lost, killing child');
    expect(await lock.isActive()).toBe(false);
  });

  test('consul kv import restores the values and flags of an export', async () => {
    await consul('kv put -flags=18446744073709551615 app/name shop');
    await consul('kv put app/limits/größe -', 'two\nlines');
    const exported = await consul('kv export app/');
    await consul('kv delete -recurse app/');
    await expect(consul('kv get app/name')).rejects.toThrow('No key exists at: app/name');

    await consul('kv import -', exported);
    expect(await consul('kv get -keys app/')).toBe('app/limits/\napp/name');
    expect(await consul('kv get -recurse app/')).toBe('app/limits/größe:two\nlines\napp/name:shop');
    expect(await consul('kv get -detailed app/name')).toMatch(/^Flags +18446744073709551615$/m);
  });

  test('consul kv put -cas writes only with the current index', async () => {
    await consul('kv put counter 1');
    const [, index] = /^ModifyIndex +(\d+)$/m.exec(await consul('kv get -detailed counter'))!;
    await consul(`kv put -cas -modify-index=${index} counter 2`);
    await expect(consul(`kv put -cas -modify-index=${index} counter 3`)).rejects.toThrow('CAS failed');
    expect(await consul('kv get counter')).toBe('2');
  });
});
