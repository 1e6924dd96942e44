import { expect, test } from 'vitest';
import { decodeValue } from '../../../checks/snmp/values.ts';

const hexOf = (text: string) => Buffer.from(text).toString('hex');

test.each([
  ['a Counter64 of one byte', 0x46, '07', '7', 7],
  ['the largest Counter64', 0x46, '00ffffffffffffffff', '18446744073709551615', 2 ** 64],
  ['a float in Opaque', 0x44, '9f78043dcccccd', '0.1', 0.1],
  ['a double in Opaque', 0x44, '9f7908c004000000000000', '-2.5', -2.5],
  ['a number in a string', 4, hexOf(' 0.25\n'), '0.25', 0.25],
  ['a number with a unit', 4, hexOf('25 C'), '25 C', 25],
  ['a percentage', 4, hexOf('93.99%'), '93.99%', 93.99],
  ['a number with several words', 4, hexOf('-4.40 degrees C normal'), '-4.40 degrees C normal', -4.4],
  ['a temperature in ISO-8859-1', 4, '3234b043', '24°C', 24],
  ['a number with a comma', 4, hexOf('21,5 C'), '21,5 C', null],
  ['a number with a space between thousands', 4, hexOf('1 200 rpm'), '1 200 rpm', null],
  ['a version', 4, hexOf('1.2.3'), '1.2.3', null],
  ['a hexadecimal number', 4, hexOf('0xFF'), '0xFF', null],
  ['a hardware address that begins with a digit', 4, '1a1b44113ab7', '1a:1b:44:11:3a:b7', null],
  ['a name that is padded with zero bytes', 4, hexOf('lo\0\0\0'), 'lo', null],
  ['a value of only zero bytes', 4, '0000', '00:00', null],
  ['an empty string', 4, '', '', null],
  ['a string with a zero byte at its end', 4, hexOf('Büro\0'), 'Büro', null],
  ['a hardware address', 4, '001b44113ab7', '00:1b:44:11:3a:b7', null],
])('%s is decoded', (_, type, hex, text, number) => {
  expect(decodeValue({ oid: '1.3', type, value: Buffer.from(hex, 'hex') })).toMatchObject({ text, number });
});
