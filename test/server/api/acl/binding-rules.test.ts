import { expect, test } from 'vitest';
import type { BindingRuleInput } from '../../../../proto/schema/acl.ts';
import { bind } from '../../../../server/api/acl/binding-rules.ts';
import { emptyAclState } from '../../../../server/state/fsm/acl/state.ts';
import { methodOf, ruleOf, variable } from './fixtures.ts';

const method = methodOf({
  ClaimMappings: { job: 'job', '/host/a~1b': 'host' },
  ListClaimMappings: { groups: 'groups' },
});
const job = variable('job');

function rightsOf(claims: Record<string, unknown>, ...rules: BindingRuleInput[]) {
  const acl = emptyAclState();
  for (const rule of rules) acl.bindingRules.set(rule.id, { ...rule, createIndex: 1, modifyIndex: 1 });
  return bind(acl, method, claims, 'dc1');
}

test('a token gets the identities of all matching rules once, and only roles and policies that exist', () => {
  const rules = [
    ruleOf('service', job),
    ruleOf('service', 'shop'),
    ruleOf('service', 'other', 'value.job == other'),
    ruleOf('node', `web-${variable('host')}`),
    ruleOf('policy', 'global-management', 'admins in list.groups'),
    ruleOf('role', 'unknown'),
  ];
  expect(rightsOf({ job: 'Shop', host: { 'a/b': 7 }, groups: ['admins'] }, ...rules)).toEqual({
    serviceIdentities: [{ name: 'shop', datacenters: [] }],
    nodeIdentities: [{ name: 'web-7', datacenter: 'dc1' }],
    policies: [{ id: '', name: 'global-management' }],
    roles: [],
  });
});

test.each<[string, Record<string, unknown>, BindingRuleInput]>([
  ['the rule is of another auth method', {}, { ...ruleOf('service', 'shop'), authMethod: 'other' }],
  ['the claim in BindName is missing', {}, ruleOf('service', `shop${job}`)],
  ['the only role does not exist', {}, ruleOf('role', 'unknown')],
  ['the selector has a list that is no longer mapped', {}, ruleOf('service', 'shop', 'a not in list.old')],
  [
    'a list claim is one string that only contains the value',
    { groups: 'no-admins' },
    ruleOf('service', 'shop', 'admins in list.groups'),
  ],
  ['the service name is empty, which would mean all services', { job: '' }, ruleOf('service', job)],
  [
    'a claim is a list in the place of a string',
    { job: ['ci'] },
    ruleOf('service', 'shop', 'value.job != ci'),
  ],
])('a login is refused if %s', (_, claims, rule) => {
  expect(() => rightsOf(claims, rule)).toThrow(/^Permission denied/);
});

test('a login is refused if it would get more identities than a snapshot may have in a token', () => {
  const rules = Array.from({ length: 101 }, (_, n) => ruleOf('service', `shop-${n}`));
  expect(() => rightsOf({}, ...rules)).toThrow('more than 100');
});
