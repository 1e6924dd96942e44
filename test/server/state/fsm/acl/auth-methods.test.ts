import { beforeEach, expect, test } from 'vitest';
import { anonymousId } from '../../../../../proto/acl/access.ts';
import type { TokenInput } from '../../../../../proto/schema/acl.ts';
import { putToken } from '../../../../../server/state/fsm/acl/state.ts';
import { refusalOf } from '../../../../../server/state/fsm/command.ts';
import { encodeState, StateBuilder, viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { loginOf, methodOf, ruleOf } from '../../../api/acl/fixtures.ts';
import { tokenOf } from '../../../api/rpc/tokens.ts';
import { FsmHarness } from '../../../fsm-harness.ts';

let harness: FsmHarness;
const acl = () => harness.fsm.state.acl;
const putMethod = (name: string) =>
  harness.commit({ kind: 'acl.authMethod.put', method: methodOf({}, name) });
const login = (secret: string, fields: Partial<TokenInput> = {}, jwtHash = 'jwt') =>
  harness.commit({ ...loginOf(acl(), secret, fields), jwtHash }).error?.message;

beforeEach(() => {
  harness = new FsmHarness();
  putMethod('ci');
});

test('deleting an auth method deletes its rules and tokens, also changed ones, and no others', () => {
  login('a');
  harness.commit({ kind: 'acl.token.put', create: false, token: { ...tokenOf('a'), policies: [] } });
  const methodIndex = putMethod('other').index;
  harness.commit({ ...loginOf(acl(), 'b'), authMethod: 'other', methodIndex });
  for (const authMethod of ['ci', 'other']) {
    harness.commit({
      kind: 'acl.bindingRule.put',
      create: true,
      rule: { ...ruleOf('service', 'a'), authMethod },
    });
  }
  expect([acl().tokens.size, acl().bindingRules.size]).toEqual([3, 2]);
  harness.commit({ kind: 'acl.authMethod.delete', name: 'ci' });
  expect([...acl().tokens.keys()]).toEqual([anonymousId, tokenOf('b').accessorId]);
  expect([...acl().bindingRules.values()]).toMatchObject([{ authMethod: 'other' }]);
});

test('a JWT that was verified before its auth method changed gets no token', () => {
  const command = loginOf(acl(), 'a');
  putMethod('ci');
  expect(harness.commit(command).error?.message).toMatch(/auth method was changed/);
  expect(acl().tokens.size).toBe(1);
});

test('one JWT gets 100 tokens, and more after they have expired and are deleted', () => {
  for (let n = 0; n < 100; n++) expect(login(`${n}`, { expiresInMs: 200_000 })).toBeUndefined();
  expect(login('more')).toMatch(/too many tokens for this JWT/);
  const refusalAt = (ms: number) =>
    refusalOf(
      harness.fsm.state,
      { ...loginOf(acl(), 'more'), jwtHash: 'jwt' },
      { wallMs: ms, clusterMs: ms },
    );
  expect([refusalAt(0)?.code, refusalAt(Infinity)]).toEqual(['BUSY', null]);
  expect(login('more', {}, 'another JWT')).toBeUndefined();
  for (let n = 0; n < 200; n++) putMethod('other');
  expect(login('later')).toBeUndefined();
  expect(acl().tokens.size).toBe(3);
});

test('when logins have 50,000 tokens, an operator can still create one', () => {
  login('a');
  const row = acl().tokens.get(tokenOf('a').accessorId)!;
  for (let n = 1; n < 50_000; n++) putToken(acl(), { ...row, accessorId: `${n}` });
  expect(login('b', {}, 'another JWT')).toMatch(/too many tokens from logins/);
  const token = { ...tokenOf('c'), policies: [] };
  expect(harness.commit({ kind: 'acl.token.put', create: true, token }).error).toBeNull();
});

test('a server that loads a snapshot counts the same logins as one that applied the commands', () => {
  for (const secret of ['a', 'b', 'c']) login(secret, { expiresInMs: 60_000 }, secret);
  harness.commit({ kind: 'acl.token.put', create: false, token: { ...tokenOf('a'), policies: [] } });
  harness.commit({ kind: 'acl.token.delete', accessorId: tokenOf('b').accessorId });
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(harness.fsm.state))) builder.addPiece(piece);
  expect(builder.finish().acl).toEqual(acl());
  expect(acl().logins.all).toBe(2);
});
