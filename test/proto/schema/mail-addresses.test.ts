import { expect, test } from 'vitest';
import { findAddressMistake } from '../../../proto/schema/notify/mail-addresses.ts';

const valid = 'a@example.com';

test.each([
  ['ops@example..com', true],
  ['Ops <ops@.example.com>', true],
  ['.ops@example.com', true],
  ['o"ps@example.com', true],
  ['(ops@example.com', true],
  ['ops@example.com)', true],
  ['ops@example.com:25', true],
  ['Ops <ops@example,com>', true],
  ['ops@exa\u200bmple.com', true],
  ['\u200bops@example.com', true],
  ['“ops@example.com”', true],
  ['ops@-example.com', true],
  ['ops@example-.com', true],
  ['ops@xn--jgeva-dua.ee', false],
  ["o'brien+x@localhost", false],
  ['"Ops (night)" <ops@ex_ample.com.> ', false],
  ['"o(ps"@example.com', false],
  ['o..ps.@example.com', false],
  ['jö@jõgeva.ee', false],
  ['ops@[IPv6:::1]', false],
  [`ops@\${env:DOMAIN}`, false],
])('%s can never work: %s', (address, isRefused) => {
  const pathOf = (keys: object) =>
    findAddressMistake({ type: 'email', from: valid, to: [valid], ...keys })?.path;
  expect([pathOf({ to: [valid, address] }), pathOf({ from: address })]).toEqual(
    isRefused ? [['to', 1], ['from']] : [undefined, undefined],
  );
});
