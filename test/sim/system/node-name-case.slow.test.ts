import { expect, test } from 'vitest';
import { until } from '../../server/cluster.ts';
import { WholeSystem } from './cluster.ts';
import { startEnrolled, tokenOf } from './enrollment.ts';

test.each(['agent', 'admin'] as const)(
  'the %s token of an enrolled host cannot create a node whose name differs only in case',
  async (purpose) => {
    const system = await WholeSystem.create({ seed: 'case', servers: 1, agents: 1 });
    await startEnrolled(system);
    const register = (name: string, token: string) => {
      const node = {
        name,
        id: '',
        address: '10.9.9.9',
        datacenter: 'dc1',
        taggedAddresses: null,
        meta: null,
        skipUpdate: true,
      };
      const answer = system.clients[0]!.api!.rpc.call(
        'catalog.write',
        { body: { kind: 'catalog.register', node, service: null, checks: [] }, idempotencyKey: null },
        { token },
      );
      return until({ settle: (ms: number) => system.clock.settleFor(ms) }, answer);
    };
    await register('a1', tokenOf('a1', purpose));
    await expect(register('A1', tokenOf('a1', purpose))).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
    await register('S1', tokenOf('s1', 'admin'));
  },
);
