import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

test('a new token is shown with the services that its hosts may register', async () => {
  const answers = {
    'PUT /v1/join-tokens': { body: { ID: 'a', Token: 't', Expires: '2026-01-01T00:00:00Z' } },
  };
  const { out, error } = await ask(answers, [
    'join-token',
    'create',
    '--service',
    'shop',
    '--service',
    'web-*',
  ]);
  expect(out).toBe('t\n');
  expect(error).toContain('Its hosts may register these services: shop web-*.');
});

test.each([
  ['join-token create --service a,b', '--service shop --service blog'],
  ['allowed-services set web shop a,b', 'shop blog'],
])('`%s` names the wrong value, and shows how to give several services', async (line, example) => {
  const { code, error } = await ask({}, line.split(' '));
  expect(code).toBe(2);
  expect(error).toContain("'a,b'");
  expect(error).toContain(`For several services, write: ${example}`);
});

test.each(['join-token', 'allowed-services'])('`%s list` says "no services" in words', async (command) => {
  const Services = ['!*'];
  const token = { ID: 'a', Role: 'remote', State: 'valid', Uses: 0, MaxUses: 1, Description: '', Services };
  const answers = {
    'GET /v1/join-tokens': { body: [{ ...token, Expires: '2026-01-01T00:00:00Z', Hosts: [], HostCount: 0 }] },
    'GET /v1/enrollment/services': { body: [{ Node: 'till-1', Services }] },
  };
  const { out } = await ask(answers, [command, 'list']);
  expect(out).toContain('no services');
  expect(out).not.toContain('!*');
});
