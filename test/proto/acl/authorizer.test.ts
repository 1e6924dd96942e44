import { describe, expect, test } from 'vitest';
import { Access, anonymousId, fullAccess } from '../../../proto/acl/access.ts';
import { Authorizer } from '../../../proto/acl/authorizer.ts';
import { canReadEvent } from '../../../proto/acl/event-access.ts';
import type { PolicyRule } from '../../../proto/schema/acl.ts';

type Level = PolicyRule['access'];

/** `'web': 'read'` is an exact name, `'web*'` a prefix. */
function services(rules: Record<string, Level>): PolicyRule[] {
  return Object.entries(rules).map(([name, access]) => ({
    resource: 'service',
    name: name.replace('*', ''),
    isPrefix: name.endsWith('*'),
    access,
  }));
}

test('an exact name wins over a prefix, and a longer prefix over a shorter one', () => {
  const rules = services({ '*': 'read', 'web*': 'deny', 'web-a*': 'write', 'web-ab': 'deny' });
  const authorizer = new Authorizer(rules, 'allow');
  const allowed = (name: string) => [
    authorizer.allows('service:read', name),
    authorizer.allows('service:write', name),
  ];
  expect(allowed('db')).toEqual([true, false]);
  expect(allowed('web')).toEqual([false, false]);
  expect(allowed('web-a')).toEqual([true, true]);
  expect(allowed('web-ab')).toEqual([false, false]);
  expect(allowed('Web-AB')).toEqual([false, false]);
});

test('of equal rules in several policies, deny wins, then write', () => {
  const allows = (...levels: Level[]) =>
    new Authorizer(
      levels.flatMap((level) => services({ web: level })),
      'deny',
    ).allows('service:write', 'web');
  expect(allows('read', 'write')).toBe(true);
  expect(allows('write', 'read')).toBe(true);
  expect(allows('write', 'deny', 'write')).toBe(false);
});

test('without a rule the default counts, except for access control itself', () => {
  const open = new Authorizer([], 'allow');
  expect(open.allows('operator:write', '')).toBe(true);
  expect(open.allows('acl:read', '')).toBe(false);
  expect(new Authorizer([], 'deny').allows('node:read', 'a')).toBe(false);
});

describe('refusals', () => {
  const refusalOf = (id: string, name?: string) => {
    try {
      new Access(new Authorizer([], 'deny'), id, '').require('service:write', name);
      return '';
    } catch (error) {
      return (error as Error).message;
    }
  };

  test('name the token, the right and the thing', () => {
    expect(refusalOf('a-b', 'web')).toBe(
      `Permission denied: token with AccessorID 'a-b' lacks permission 'service:write' on "web"`,
    );
    expect(refusalOf('a-b')).toMatch(/'service:write'$/);
    expect(refusalOf(anonymousId)).toContain('The anonymous token is used');
  });
});

test('a token reads everything only if no name is excepted', () => {
  const all = (['node', 'service', 'operator'] as const).map((resource) => {
    return { resource, name: '', isPrefix: true, access: 'read' } as const;
  });
  const readsAll = (rules: PolicyRule[]) => new Access(new Authorizer(rules, 'deny'), 'a', '').readsAll;
  expect(readsAll(all)).toBe(true);
  expect(readsAll([...all, ...services({ web: 'deny' })])).toBe(false);
  expect(readsAll([...all, ...services({ 'web*': 'deny' })])).toBe(false);
  expect(readsAll(all.slice(1))).toBe(false);
  expect(fullAccess.readsAll).toBe(true);
});

test('an event of a service needs the right to its node and to the name of the service', () => {
  const node: PolicyRule = { resource: 'node', name: 'n', isPrefix: false, access: 'read' };
  const access = new Access(new Authorizer([node, ...services({ web: 'read' })], 'deny'), 'a', '');
  const canRead = (Node: string, Service: string) =>
    canReadEvent(access, { Node, Service, ServiceName: Service.slice(0, -2) });
  expect(canRead('n', '')).toBe(true);
  expect(canRead('n', 'web-1')).toBe(true);
  expect(canRead('n', 'db-1')).toBe(false);
  expect(canRead('other', 'web-1')).toBe(false);
  expect(canReadEvent(access, { Node: 'n', Service: 'web', ServiceName: '' })).toBe(false);
  expect(canRead('', '')).toBe(false);
});

test.each([
  [{ Node: 'n' }, true],
  [{ Node: 'n', Check: 'disk' }, false],
  [{ Node: 'n', Service: 'web-1', ServiceName: 'web' }, false],
  [{ Service: 'web', ServiceName: 'web' }, false],
  [{}, false],
])('the silence of %j can be read without operator:read: %s', (subject, expected) => {
  const canRead = (resource: 'node' | 'operator', name: string) => {
    const rule: PolicyRule = { resource, name, isPrefix: false, access: 'read' };
    const access = new Access(new Authorizer([rule, ...services({ web: 'read' })], 'deny'), 'a', '');
    return canReadEvent(access, {
      Kind: 'silence.changed',
      Node: '',
      Service: '',
      ServiceName: '',
      ...subject,
    });
  };
  expect([canRead('node', 'n'), canRead('operator', '')]).toEqual([expected, !expected]);
});

test('the default policy allow is no check rule, which would override a denied node', () => {
  expect(new Authorizer([], 'allow').allows('check:write', 'disk')).toBe(false);
});

test('a token that reads all nodes and services gets outages, also if it may write one of them', () => {
  const nodes: PolicyRule = { resource: 'node', name: '', isPrefix: true, access: 'read' };
  const canRead = (web: 'write' | 'deny') => {
    const access = new Access(new Authorizer([nodes, ...services({ '*': 'read', web })], 'deny'), 'a', '');
    return canReadEvent(access, { Node: '', Service: '', ServiceName: '' });
  };
  expect([canRead('write'), canRead('deny')]).toEqual([true, false]);
});

test('a permission for any name needs a rule, or a default that no rule replaces', () => {
  const any = (rules: PolicyRule[], policy: 'allow' | 'deny') =>
    new Authorizer(rules, policy).allowsAny('service:read');
  expect(any([], 'deny')).toBe(false);
  expect(any(services({ web: 'read' }), 'deny')).toBe(true);
  expect(any(services({ web: 'deny' }), 'allow')).toBe(true);
  expect(any(services({ '*': 'deny' }), 'allow')).toBe(false);
});
