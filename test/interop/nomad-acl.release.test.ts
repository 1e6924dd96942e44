/** Nomad 1.11.3 uses workload identities with a rollcall that denies by default. */
import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { type TestAgent, TestFleet } from '../e2e/agents.ts';
import { describeWithPeers, findProgram } from '../peers.ts';
import { NomadProcess } from './nomad-process.ts';

const [root, nomadToken] = [randomUUID(), randomUUID()];

/** For the token of Nomad's agent. */
const policyOf = (services: 'read' | 'write') => ({
  Name: 'nomad',
  Rules: `
    agent_prefix "" { policy = "read" }
    node_prefix "" { policy = "write" }
    service_prefix "" { policy = "${services}" }`,
});

const job = `job "shop" {
  group "app" {
    task "main" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args = ["600"]
      }
      consul {}
      template {
        data = "{{ key \\"shop/workers\\" }}"
        destination = "local/workers"
      }
      service {
        name = "shop"
      }
    }
  }
}`;

describeWithPeers('Nomad with access control', ['nomad'], () => {
  test('after `nomad setup consul`, a job logs in, reads a key, registers its service, and logs out when it stops', async () => {
    const fleet = await TestFleet.create();
    onTestFinished(() => fleet.stop());
    const config = join(fleet.folder, 'acl.yaml');
    await writeFile(
      config,
      `acl: {enabled: true, default_policy: deny, tokens: {initial_management: ${root}}}`,
    );
    const [agent] = (await fleet.startServers(1, ['--config', config])) as [TestAgent];
    const list = (path: string, count: number) =>
      fleet.until(`${count} rows in ${path}`, async () => {
        const rows = await agent.get<unknown[]>(`/v1/${path}&token=${root}`);
        return rows?.length === count && rows;
      });
    await list('acl/policies?', 2);
    // Only workload identities can register the service and read the key.
    const policy = await agent.fetch('PUT', `/v1/acl/policy?token=${root}`, policyOf('read'));
    await agent.fetch('PUT', `/v1/acl/token?token=${root}`, {
      SecretID: nomadToken,
      Policies: [{ Name: 'nomad' }],
    });

    const identity = { aud: ['consul.io'], ttl: '1h' };
    const nomad = await NomadProcess.start(fleet.folder, agent.ports.http, {
      token: nomadToken,
      auto_advertise: false,
      service_identity: identity,
      task_identity: identity,
    });
    onTestFinished(() => nomad.stop());
    const setup = ['setup', 'consul', '-y', '-jwks-url', `${nomad.url}/.well-known/jwks.json`];
    await execa(findProgram('nomad')!, setup, {
      env: { CONSUL_HTTP_ADDR: agent.url, CONSUL_HTTP_TOKEN: root },
    });

    await agent.fetch('PUT', `/v1/kv/shop/workers?token=${root}`, 4);
    await nomad.run(job);
    await list('catalog/service/shop?', 1);
    const [allocation] = await nomad.allocations('shop');
    expect(await nomad.call('GET', `client/fs/cat/${allocation!.ID}?path=main/local/workers`)).toBe(4);
    expect(await list('acl/tokens?authmethod=nomad-workloads', 2)).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ ServiceIdentities: [{ ServiceName: 'shop' }] }),
        expect.objectContaining({ Roles: [expect.objectContaining({ Name: 'nomad-default-tasks' })] }),
      ]),
    );

    // Nomad deregisters services with the token of its agent.
    await agent.fetch('PUT', `/v1/acl/policy/${JSON.parse(policy.body).ID}?token=${root}`, policyOf('write'));
    await nomad.call('DELETE', 'job/shop');
    await list('catalog/service/shop?', 0);
    await list('acl/tokens?authmethod=nomad-workloads', 0);
  });
});
