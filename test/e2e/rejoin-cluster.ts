/** The cluster and the steps that the tests of rejoining share. */

import { afterEach, beforeEach, expect } from 'vitest';
import type { Role } from '../../proto/enrollment/join-token.ts';
import { type EnrolledHost, EnrolledHosts } from './enrolled-hosts.ts';

export let hosts: EnrolledHosts;
export let s1: EnrolledHost;

/** Gives each test of the calling file a new cluster, in `hosts`, whose only server is `s1`. */
export function useNewClusters(): void {
  beforeEach(async () => {
    hosts = new EnrolledHosts();
    s1 = await hosts.add('s1');
    await s1.runInProcess('init', ...s1.flags);
    s1.start();
  });
  afterEach(() => hosts.stop());
}

export async function addHost(name: string, role: Role = 'client', server = s1): Promise<EnrolledHost> {
  const host = await hosts.add(name);
  // Without a warning: the server has reached the ports of the host.
  expect(await host.enroll(server, role)).toMatch(/^0 (?!.*(Warning|not tested))/s);
  host.start();
  await expectState(server, name, 'alive');
  if (role === 'client') await expect.poll(host.log).toContain('connected to server');
  else
    await expect
      .poll(() => server.runInProcess('operator', 'raft', 'list-peers'))
      .toMatch(new RegExp(`${name} .* true`));
  return host;
}

export function expectState(server: EnrolledHost, name: string, state: string): Promise<void> {
  return expect
    .poll(() => server.runInProcess('members'))
    .toMatch(new RegExp(`^${name} +\\S+ +${state}`, 'm'));
}

export async function rotate(server = s1): Promise<string> {
  await expect.poll(() => server.runInProcess('keyring', 'list')).not.toContain('no answer');
  const output = await server.runInProcess('keyring', 'rotate');
  expect(output).toMatch(/^0 /);
  return output;
}

export const keysOf = (host: EnrolledHost): string[] =>
  JSON.parse(host.read('data/local/gossip.keyring')).keys;
