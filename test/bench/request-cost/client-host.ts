/**
 * The most expensive requests that we know for the token of a client host: first the largest inputs, then a
 * full node.
 */

import { readFileSync } from 'node:fs';
import { sendComparison } from '../../../agent/link/journal/comparison-sender.ts';
import { requestKeysMax } from '../../../proto/encoding/count-values.ts';
import { inputLimits } from '../../../proto/rpc/input-limits.ts';
import type { CallMethod, Rpc } from '../../../proto/rpc/rpc.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import type { AgentIdentity } from '../../../proto/schema/journal.ts';
import { batchRecordsMax } from '../../../proto/schema/limits.ts';
import { registeredChecksMax } from '../../../proto/schema/registration-limit.ts';
import { checkOf, serviceOf } from '../../server/fsm-harness.ts';
import { hosts, operatorHeaders } from '../floods/cluster.ts';
import { ports } from '../floods/flood.ts';
import { http, listOf, mapOf, printBlock, type Send } from './meter.ts';

const { valuesMax, keysMax, bytesMax } = inputLimits.usual;

class ClientHost {
  readonly token = readFileSync(`${hosts.client.home}/data/enrollment/agent.token`, 'utf8').trim();
  readonly identity: AgentIdentity;
  readonly #rpc: Rpc;
  #journals = 0;

  constructor(rpc: Rpc, identity: AgentIdentity) {
    this.#rpc = rpc;
    this.identity = identity;
  }

  call(method: CallMethod, params: object): Send {
    const own = { identity: this.identity, ...this.identity, journalId: 'j', revision: 0, digest: '' };
    return () => this.#rpc.call(method, { ...own, ...params } as never, { timeoutMs: 60_000 });
  }

  deliver(drafts: readonly object[]): Send {
    const records = drafts.map((draft, at) => ({ ...draft, revision: at + 1, observedAtWallMs: Date.now() }));
    return this.call('journal.deliver', { journalId: `j${this.#journals++}`, records });
  }

  compare(services: OwnService[], checks: OwnCheck[]): Send {
    const ports = { clock: hostClock(), rpc: this.#rpc, signal: new AbortController().signal };
    return () =>
      sendComparison(ports, { identity: this.identity, journalId: 'j', revision: 0, services, checks });
  }

  get(path: string): Send {
    return http('GET', path, null, this.token);
  }

  put(path: string, body: object): Send {
    return http('PUT', path, JSON.stringify(body), this.token);
  }
}

/**
 * Acts as the client host from now on, and fills its node with checks, so that reads do not meet an empty
 * catalog.
 */
export async function takeOverHost(rpc: Rpc, identity: AgentIdentity): Promise<ClientHost> {
  // Take the token from the real agent, which would otherwise undo the changes.
  const url = `http://${hosts.client.address}:${ports.http}/v1/agent/token/agent`;
  await fetch(url, { method: 'PUT', headers: operatorHeaders(), body: '{"Token":"anonymous"}' });
  const host = new ClientHost(rpc, identity);
  await host.compare(
    [],
    listOf(9_800, (at) => checkOf(`f${at}`)),
  )();
  return host;
}

export async function measureHost(host: ClientHost): Promise<void> {
  console.log(
    '\nA client host: longest block of the main thread in ms of CPU time (target 100; up to 20 too high)',
  );
  await host.compare([], [])();
  await measureInputs(host);
  for (const services of [500, 4_900]) await measureNode(host, services);
  for (const checks of [2_000, 9_800]) await measureFailingChecks(host, checks);
}

/** 9,800 checks fill the node, and the servers leave out those beyond its limit of rows. */
async function measureFailingChecks(host: ClientHost, count: number): Promise<void> {
  const requests = {
    registration: host.compare(
      [],
      listOf(count, (at) => checkOf(`f${at}`, { status: 'critical' })),
    ),
    'all problems': host.get('/v1/problems'),
    'deregistration of the node': host.put('/v1/catalog/deregister', { Node: host.identity.node }),
  };
  for (const [name, send] of Object.entries(requests))
    await printBlock(`${count} failing checks, ${name}`, send);
}

async function measureInputs(host: ClientHost): Promise<void> {
  const most = valuesMax - 256;
  const maps = listOf(60, (at) => mapOf(requestKeysMax, 1, `m${at}-`));
  const mostMaps = maps.slice(0, keysMax / requestKeysMax - 1);
  const failing = (count: number) =>
    host.put('/v1/catalog/register', {
      Node,
      SkipNodeUpdate: true,
      Checks: listOf(count, (at) => ({ Name: `c${at}`, Status: 'critical' })),
    });
  const Node = host.identity.node;
  const texts = listOf(50, (at) => checkOf(`c${at}`, { output: 'a'.repeat(8_000) }));
  const requests = {
    'values above the limit': host.call('fleet.work', { extra: listOf(valuesMax, () => ({})) }),
    'empty maps': host.call('fleet.work', { extra: listOf(most, () => ({})) }),
    'keys above the limit': host.call('fleet.work', { extra: maps }),
    'large maps': host.call('fleet.work', { extra: mostMaps }),
    'large maps of errors': host.call('journal.compare', {
      services: mostMaps.map((meta) => ({ ...serviceOf('s'), meta })),
    }),
    'maps with different keys': host.call('fleet.work', {
      extra: listOf(keysMax / 8 - 8, (at) => mapOf(8, 1, `k${at}-`)),
    }),
    'a list of errors': host.call('journal.compare', { services: listOf(most, () => ({})) }),
    'a long text': host.call('fleet.work', { extra: 'ä'.repeat(bytesMax / 2 - 1_024) }),
    'JSON with large maps of errors': host.put('/v1/catalog/register', {
      Node,
      Checks: maps.map((Header) => ({ Definition: { Header } })),
    }),
    'JSON with unknown keys': host.put('/v1/catalog/register', { Checks: maps }),
    'long outputs': host.compare([], texts),
    'a filter on them': host.get(`/v1/health/node/${Node}?filter=Output matches "(a|b)*[ab]{230}[cd]$"`),
    'a search in them': host.get(`/v1/lists/checks?search=${'a'.repeat(200)}b`),
    '2,000 failing checks in one registration': failing(2_000),
    'the most failing checks in one registration': failing(registeredChecksMax),
    'their removal': host.compare([], []),
  };
  for (const [name, send] of Object.entries(requests)) await printBlock(name, send);
}

/**
 * Each service has its own name and one check. 500 services are the default limit, and the servers leave out
 * the others.
 */
async function measureNode(host: ClientHost, count: number): Promise<void> {
  const services = listOf(count, (at) => serviceOf(`s${at}`));
  const checks = [checkOf('host'), ...services.map(({ id }) => checkOf(id, { serviceId: id }))];
  const turn = (check: string, status: string) => ({
    kind: 'check.status',
    check,
    status,
    output: '',
    cause: 'check',
  });
  const some = services.slice(0, batchRecordsMax);
  const requests = {
    registration: host.compare(services, checks),
    digest: host.call('journal.digest', {}),
    'all service names': host.get('/v1/catalog/services'),
    'all checks': host.get('/v1/health/state/any'),
    'a batch of changed services': host.deliver(
      some.map((each) => ({ kind: 'service.put', service: { ...each, port: 1 } })),
    ),
    'a batch of failures': host.deliver(some.map(({ id }) => turn(id, 'critical'))),
    'a batch of removals': host.deliver(some.map(({ id }) => ({ kind: 'service.remove', service: id }))),
    'a flapping check of the node': host.deliver(
      listOf(batchRecordsMax - 1, (at) => turn('host', at % 2 ? 'passing' : 'critical')),
    ),
    'many failing checks of the node': host.deliver(listOf(150, (at) => turn(`host${at}`, 'critical'))),
    'all problems': host.get('/v1/problems'),
    'deregistration of the node': host.put('/v1/catalog/deregister', { Node: host.identity.node }),
  };
  for (const [name, send] of Object.entries(requests)) await printBlock(`${count} services, ${name}`, send);
}
