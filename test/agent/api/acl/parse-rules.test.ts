import { expect, test } from 'vitest';
import { parseRules } from '../../../../agent/api/acl/parse-rules.ts';

test('HCL and JSON have the same meaning', () => {
  const hcl = `
    # comment
    operator = "read"
    service "web" { policy = "write" intentions = "read" }
    service_prefix "" { policy = "read" }
    service_prefix "db-" { policy = "deny" }
    key_prefix "a/" { policy = "list" }
    mesh = "write"
  `;
  const json = `{
    "operator": "read",
    "service": {"web": {"policy": "write"}},
    "service_prefix": {"": {"policy": "read"}, "db-": [{"policy": "deny"}]},
    "key_prefix": [{"a/": {"policy": "list"}}]
  }`;
  const rules = [
    { resource: 'operator', name: '', isPrefix: true, access: 'read' },
    { resource: 'service', name: 'web', isPrefix: false, access: 'write' },
    { resource: 'service', name: '', isPrefix: true, access: 'read' },
    { resource: 'service', name: 'db-', isPrefix: true, access: 'deny' },
    { resource: 'key', name: 'a/', isPrefix: true, access: 'read' },
  ];
  expect(parseRules(hcl)).toEqual(rules);
  expect(parseRules(json)).toEqual(rules);
  expect(parseRules('')).toEqual([]);
});

test.each([
  ['service "x" { polic', '1:20', 'expected'],
  ['servce "x" { policy = "deny" }', '1:1', '"servce" is not a resource (did you mean "service"?)'],
  ['operator_prefix "x" { policy = "read" }', '1:1', '"operator_prefix" is not a resource'],
  ['node "x" { policy = "wrong" }', '1:21', 'Invalid node policy: it must be "read", "write" or "deny"'],
  ['node "x" { }', '1:10', 'node "x" has no policy'],
  ['node = "read"', '1:8', 'node needs a name and a policy'],
  ['operator { policy = "read" }', '1:10', 'Invalid operator policy'],
  ['check "x" { policy = "deny" }', '1:22', 'node and service rules decide who may read a check'],
  ['[]', '1:1', 'expected a key'],
])('%s is an error at %s', (text, at, message) => {
  expect(() => parseRules(text)).toThrow(`Failed to parse ACL rules: At ${at}: `);
  expect(() => parseRules(text)).toThrow(message);
});

test.each(['namespace_prefix', 'partition'])('the error for a %s block says what to do', (key) => {
  expect(() => parseRules(`${key} "" { service_prefix "" { policy = "read" } }`)).toThrow(
    'move the rules out of',
  );
});
