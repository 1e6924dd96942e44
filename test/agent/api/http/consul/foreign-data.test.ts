import { expect, test } from 'vitest';
import { startApi } from '../harness.ts';

const node = { Node: 'ext', Address: '10.0.0.1' };

test.each([
  ['health/service/web?peer=other', {}, 400],
  ['health/service/web?sameness-group=all', {}, 400],
  ['health/service/web?datacenter=other', {}, 500],
  ['health/service/web?peer=&ns=&partition=default', {}, 200],
  ['catalog/nodes', { headers: { 'x-consul-namespace': 'team' } }, 400],
  ['catalog/nodes', { headers: { 'x-consul-partition': 'team' } }, 400],
  ['catalog/register?partition=team', { json: node }, 400],
  ['catalog/register?dc=other', { json: node }, 500],
  ['catalog/register', { json: { ...node, Partition: 'team' } }, 400],
  ['catalog/register', { json: { ...node, Service: { Service: 'web', PeerName: 'east' } } }, 400],
  ['catalog/register', { json: { ...node, Service: { Service: 'web', Namespace: 'default' } } }, 200],
  ['catalog/deregister', { json: { Node: 'ext', Namespace: 'team' } }, 400],
  ['agent/service/register', { json: { Name: 'web', Namespace: 'team' } }, 400],
  ['agent/services?dc=other', {}, 200],
])('/v1/%s with %j gets the status %i', async (path, options, status) => {
  const api = await startApi();
  expect((await api.request(`/v1/${path}`, options)).status).toBe(status);
});
