import { expect, test } from 'vitest';
import { hostLookup } from '../../../checks/host/dns/lookup.ts';
import { hostResolver } from '../../../checks/host/dns/resolver.ts';
import { hostFacts } from '../../../checks/host/host-facts.ts';
import { hostDialer } from '../../../checks/host/network/dialer.ts';
import { hostHttp } from '../../../checks/host/network/http.ts';
import { hostHttp2 } from '../../../checks/host/network/http2.ts';
import { hostProcesses } from '../../../checks/host/process/processes.ts';
import { checkTypes } from '../../../checks/types/index.ts';
import { hostClock } from '../../../proto/runtime/host-clock.ts';
import { checkTypeSchemas } from '../../../proto/schema/definitions/check-types.ts';
import { context, realSandbox, shell } from '../real-host.ts';

const lookup = hostLookup();
const types = checkTypes({
  clock: hostClock(),
  sandbox: realSandbox().sandbox,
  http: hostHttp(lookup),
  http2: hostHttp2(lookup),
  dialer: hostDialer(lookup),
  resolver: hostResolver(),
  facts: hostFacts(hostProcesses()),
  aliases: { checksOf: async () => [] },
  leaderClock: { measure: async () => ({ offsetMs: 0, certainMs: 0 }) },
  dockerSocket: '/var/run/docker.sock',
  openKubernetes: () => Promise.reject(new Error('there is no cluster')),
  restrictedTo: () => ({}),
});

test.each(checkTypeSchemas.map((schema) => schema.type))(
  'check type %s has a run class and can be loaded',
  async (name) => {
    expect(['process', 'ping', 'network', 'host']).toContain(types.classOf(name));
    if (name === 'ttl') await expect(types.load(name)).rejects.toThrow('does not run TTL checks');
    else expect(await types.load(name)).toHaveProperty('run');
  },
);

test('a check type is loaded once', async () => {
  expect(types.load('script')).toBe(types.load('script'));
  const checkType = await types.load('script');
  expect(await checkType.run(shell('echo hi'), context())).toMatchObject({
    status: 'passing',
    output: 'hi\n',
  });
});
