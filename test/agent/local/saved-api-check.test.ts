import { expect, test } from 'vitest';
import { type ApiRegistrations, Registrations } from '../../../agent/local/registrations.ts';
import { define } from '../../checks/fakes.ts';

test.each<[object, string]>([
  [{ tcp: 'mail:25' }, 'tcp'],
  [{ http: 'http://shop/', assert: { body: 'ok' } }, 'http'],
  [{ tcp: 'mail:25', expect: '^220' }, 'refused'],
  [{ udp: 'game:4000', expect: 'ok' }, 'refused'],
  [{ icmp: 'router', ip_version: 6 }, 'refused'],
  [{ http: 'http://shop/', assert: { body_not_regex: 'error' } }, 'refused'],
  [{ http: 'http://shop/', assert: { url: '/cart' } }, 'refused'],
])('%j is of type %s after a downgrade, and whole after a restart', (keys, type) => {
  let text = '{"services": [], "checks": []}';
  const stored = {
    read: (): ApiRegistrations => JSON.parse(text),
    write: (value: ApiRegistrations) => {
      text = JSON.stringify(value);
    },
    saved: async () => {},
  };
  const check = define({ interval: '10s', ...keys });
  new Registrations(stored).putCheck(check, 'api');
  expect(stored.read().checks[0]!.spec.type).toBe(type);
  expect(new Registrations(stored).check(check.id)).toEqual(check);
});
