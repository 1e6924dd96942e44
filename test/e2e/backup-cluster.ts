/** The cluster and the steps that the tests of backups share. */

import { writeFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import { type EnrolledHost, EnrolledHosts } from './enrolled-hosts.ts';

export async function startCluster() {
  const hosts = new EnrolledHosts();
  onTestFinished(() => hosts.stop());
  const s1 = await hosts.add('s1');
  await s1.runInProcess('init', ...s1.flags);
  s1.start();
  await expect.poll(() => s1.runInProcess('checks', 's1')).toContain('_agent_alive');
  const addClient = async (name: string) => {
    const host = await hosts.add(name);
    expect(await host.enroll(s1)).toMatch(/^0 /);
    host.start();
    await expect.poll(host.log).toContain('connected to server');
    return host;
  };
  return { hosts, s1, addClient, file: `${s1.home}/saved.backup` };
}

/** Sends a request to the agent of `host`, with the operator token of `server`. */
export async function call(host: EnrolledHost, server: EnrolledHost, path: string, body?: string) {
  const headers = { 'X-Consul-Token': server.read('etc/operator.token') };
  const options = body === undefined ? { headers } : { headers, method: 'PUT', body };
  const response = await fetch(`http://127.0.0.1:${host.ports.http}${path}`, options);
  return { status: response.status, text: await response.text(), headers: response.headers };
}

/** Returns the newest Raft index and event offset after a write. */
export async function positionOf(server: EnrolledHost) {
  await expect.poll(async () => (await call(server, server, '/v1/kv/position', 'x')).text).toMatch(/^true/);
  const { headers } = await call(server, server, '/v1/kv/position');
  const offset = (await call(server, server, '/v1/catalog/nodes')).headers.get('x-rollcall-offset');
  return { index: Number(headers.get('x-consul-index')), offset: Number(offset) };
}

export async function restoreOn(host: EnrolledHost, file: string, ...options: string[]): Promise<string> {
  const output = await host.run('restore', file, ...host.flags, ...options);
  expect(output).toMatch(/^0 /);
  host.start();
  return output;
}

/** Waits until the client's own token works at the servers, and its agent has passed on a new check. */
export async function expectWorking(client: EnrolledHost, server: EnrolledHost): Promise<void> {
  const id = `after-${server.name}`;
  writeFileSync(`${client.home}/etc/new.yaml`, `checks: [{id: ${id}, ttl: 1h, status: passing}]`);
  client.agent!.signal('SIGHUP');
  await expect
    .poll(() => client.runInProcess('checks', client.name), { message: client.log() })
    .toContain(id);
}
