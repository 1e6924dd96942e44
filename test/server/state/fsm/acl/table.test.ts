import { beforeEach, expect, test } from 'vitest';
import { anonymousId } from '../../../../../proto/acl/access.ts';
import { hashSecret } from '../../../../../proto/acl/secret.ts';
import type { TokenInput } from '../../../../../proto/schema/acl.ts';
import { managementPolicyId } from '../../../../../server/state/fsm/acl/state.ts';
import { encodeState, StateBuilder, viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { FsmHarness, startMs } from '../../../fsm-harness.ts';

let harness: FsmHarness;
beforeEach(() => {
  harness = new FsmHarness();
});

const idOf = (n: number) => `00000000-0000-4000-8000-00000000000${n}`;

function tokenOf(n: number, fields: Partial<TokenInput> = {}): TokenInput {
  return {
    accessorId: idOf(n),
    secretHash: hashSecret(`secret ${n}`),
    description: '',
    policies: [],
    serviceIdentities: [],
    nodeIdentities: [],
    local: false,
    expiresInMs: null,
    ...fields,
  };
}

function putToken(n: number, fields: Partial<TokenInput> = {}, create = true) {
  const body = { kind: 'acl.token.put', create, token: tokenOf(n, fields) } as const;
  return harness.commit(body).error?.message;
}

function putPolicy(n: number, name: string, create = true) {
  const policy = { id: idOf(n), name, description: '', rules: '', parsedRules: [], datacenters: [] };
  return harness.commit({ kind: 'acl.policy.put', create, policy }).error?.message;
}

function bootstrap(n: number, resetIndex = 0) {
  const policies = [{ id: managementPolicyId, name: '' }];
  const token = tokenOf(n, { policies });
  return harness.commit({ kind: 'acl.bootstrap', token, resetIndex }).error?.message;
}

test('a token can name its policies, and loses one that is deleted', () => {
  putPolicy(1, 'web');
  expect(putToken(2, { policies: [{ id: '', name: 'web' }] })).toBeUndefined();
  const policiesOf = () => harness.fsm.state.acl.tokens.get(idOf(2))?.policyIds;
  expect(policiesOf()).toEqual([idOf(1)]);
  harness.commit({ kind: 'acl.policy.delete', id: idOf(1) });
  expect(policiesOf()).toEqual([]);
});

test('invalid changes are rejected with the messages of Consul', () => {
  putPolicy(1, 'web');
  putToken(2);
  expect(putPolicy(3, 'web')).toBe('Invalid Policy: A Policy with Name "web" already exists');
  expect(putToken(2)).toBe('Invalid Token: AccessorID is already in use');
  expect(putToken(3, { secretHash: hashSecret('secret 2') })).toBe(
    'Invalid Token: SecretID is already in use',
  );
  expect(putToken(2, { secretHash: hashSecret('new') }, false)).toBe(
    'Changing a tokens SecretID is not permitted',
  );
  expect(putToken(3, { policies: [{ id: '', name: 'nope' }] })).toBe('No such ACL policy with name "nope"');
  expect(putToken(3, {}, false)).toBe(`Cannot find token "${idOf(3)}"`);
  const remove = harness.commit({ kind: 'acl.token.delete', accessorId: anonymousId });
  expect(remove.error?.message).toBe('Delete operation not permitted on the anonymous token');
});

test('an update keeps the secret, the time of creation and the expiry', () => {
  putToken(1, { expiresInMs: 60_000 });
  expect(putToken(1, { secretHash: null, description: 'new' }, false)).toBeUndefined();
  expect(harness.fsm.state.acl.tokens.get(idOf(1))).toMatchObject({
    secretHash: hashSecret('secret 1'),
    description: 'new',
    createdWallMs: startMs + 1_000,
    expiresWallMs: startMs + 61_000,
  });
});

test('the bootstrap is possible once, again with the index of the last one, and may repeat the same secret', () => {
  expect(bootstrap(1)).toBeUndefined();
  const { bootstrapIndex } = harness.fsm.state.acl;
  expect(bootstrap(2)).toBe(
    `Permission denied: ACL bootstrap no longer allowed (reset index: ${bootstrapIndex})`,
  );
  expect(bootstrap(1)).toBeUndefined();
  expect(harness.fsm.state.acl.bootstrapIndex).toBe(bootstrapIndex);
  expect(bootstrap(2, bootstrapIndex)).toBeUndefined();
  expect(harness.fsm.state.acl.tokens.size).toBe(3);
});

test('an expired token is removed with the next change', () => {
  putToken(1, { expiresInMs: 500 });
  putToken(2);
  expect([...harness.fsm.state.acl.tokens.keys()]).toEqual([anonymousId, idOf(2)]);
  expect(harness.fsm.state.acl.accessors.has(hashSecret('secret 1'))).toBe(false);
});

test('a wall clock that is ahead deletes no token', () => {
  putToken(1, { expiresInMs: 60_000 }, true);
  putToken(1, { description: 'changed' }, false);
  harness.wallMs += 86_400_000;
  expect(putToken(1, {}, false)).toMatch(/Cannot find token/);
  expect(harness.fsm.state.acl.tokens.has(idOf(1))).toBe(true);
  expect(putToken(1, {}, true)).toBeUndefined();
});

test('a snapshot has the tokens, and no secrets', () => {
  bootstrap(1);
  putPolicy(2, 'web');
  putToken(3, { policies: [{ id: '', name: 'web' }] });
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(harness.fsm.state))) {
    expect(Buffer.from(piece).includes('secret 1')).toBe(false);
    builder.addPiece(piece);
  }
  expect(builder.finish().acl).toEqual(harness.fsm.state.acl);
});
