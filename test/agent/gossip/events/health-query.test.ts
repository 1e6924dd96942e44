import { expect, test } from 'vitest';
import { answerHealth } from '../../../../agent/gossip/events/health-query.ts';
import { programVersion } from '../../../../proto/version.ts';

test('the response has the node name, the version and the number of checks in each status', () => {
  const checks = ['passing', 'critical', 'passing'].map((status) => ({ status }));
  expect(JSON.parse(Buffer.from(answerHealth('web-1', checks)).toString())).toEqual({
    Node: 'web-1',
    Version: programVersion,
    Checks: { critical: 1, passing: 2 },
  });
});
