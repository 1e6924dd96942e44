import { expect, test } from 'vitest';
import { fullAccess } from '../../../../../proto/acl/access.ts';
import type { Caller } from '../../../../../server/api/rpc/caller.ts';
import { offsetClaim } from '../../../../../server/api/rpc/methods/events.ts';

const operator: Caller = {
  kind: 'unknown',
  nodeId: '',
  credentials: { token: 'x' },
  access: () => fullAccess,
};

test.each<[string, boolean, Partial<Caller>]>([
  ['on the internal network', true, {}],
  ['on the remote port', false, { remoteHost: 'till-1' }],
  ['whose token another server forwards', false, { kind: 'server' }],
  ['in a cluster without tokens', true, { kind: 'server', credentials: {} }],
])('an operator %s may declare that events were lost: %s', (_, isOperator, origin) => {
  expect(offsetClaim({ ...operator, ...origin }, 7)).toEqual({ after: 7, isOperator });
});
