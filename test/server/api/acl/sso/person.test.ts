import { expect, test } from 'vitest';
import { selectorOf } from '../../../../../proto/acl/sso.ts';
import type { Claims } from '../../../../../server/api/acl/binding-rules.ts';
import { bindPerson, mergeClaims } from '../../../../../server/api/acl/sso/person.ts';
import { FsmHarness } from '../../../fsm-harness.ts';
import { oidcOf, ruleOf } from '../fixtures.ts';

function bindWith(match: string, claims: Claims, settings: object = {}) {
  const harness = new FsmHarness();
  const rules = [ruleOf('policy', 'on-call', selectorOf(match)!)];
  harness.commit({ kind: 'acl.sso.put', oidc: { ...oidcOf(), ...settings }, rules });
  const { acl } = harness.fsm.state;
  return bindPerson(acl, acl.authMethods.get('sso')!, { sub: '7', ...claims }, 'dc1');
}

const email = 'kim@example.com';
const trusting = { trustsEmail: true };

test.each<[string, Claims, object?]>([
  ['group:ops', { groups: 'ops' }],
  ['group:/it/ops', { groups: ['/it/ops'] }],
  ['group:CORP\\Büro "1"', { groups: ['CORP\\Büro "1"'] }],
  ['group:ops', { realm: { roles: ['ops'] } }, { groupsClaim: '/realm/roles' }],
  [`email:${email}`, { email: 'Kim@Example.com', email_verified: 'true', groups: null }],
  [`email:${email}`, { email }, trusting],
])('%s matches %j', (match, claims, settings) => {
  expect(bindWith(match, claims, settings).policies).toMatchObject([{ name: 'on-call' }]);
});

test.each<[string, Claims, string, object?]>([
  ['group:ops', { groups: 'devops' }, 'Groups: devops'],
  ['group:/it/ops', { groups: ['it/ops', 'it.ops'] }, 'Groups: it/ops, it.ops'],
  ['group:ops', { groups: null }, 'sent none in the claim "groups"'],
  [`email:${email}`, { email }, '--trust-email'],
  [`email:${email}`, { email, email_verified: '0' }, 'it is not verified', trusting],
  [`email:${email}`, { email: '\u212Aim@example.com' }, 'No rule', trusting],
  [
    `email:${email}`,
    mergeClaims({ email: 'eve@example.com', email_verified: true }, { email }),
    '--trust-email',
  ],
])('%s does not match %j', (match, claims, text, settings) => {
  expect(() => bindWith(match, claims, settings)).toThrow(text);
});

test('the name has one line, and falls back to the address', () => {
  expect(bindWith('group:a', { groups: 'a', name: 'Kim\n\u001bLee' }).description).toBe('Kim Lee');
  expect(bindWith('group:a', { groups: 'a', name: ' ', email }).description).toBe(email);
});
