/** No output of a command has control characters from outside. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { paint } from '../../../../agent/cli/output/colors.ts';
import { printable } from '../../../../agent/cli/output/own-sequences.ts';
import { ask, rollcall } from '../harness.ts';

/**
 * A color, a bell, a carriage return, DEL, CSI of C1, and characters that change the direction or end a line.
 */
const name = 'a\u001b[31m\u0007\r\u007f\u009b\u202e\u2066\u200f\u061c\u2028z';
const isPrintable = (text: string) => /^[ -~\n\ufffd]*$/.test(text);

test('colors of the program work, and the same colors in a name do not', () => {
  expect(printable(paint('red', '\u001b[31mx'))).toBe('\u001b[31m\\u001b[31mx\u001b[39m');
});

test('tabs, line breaks and the letters of all languages stay', () => {
  const text = 'a\tb\r\nc\nשלום 東京 👩‍💻';
  expect(printable(text)).toBe(text);
});

test('JSON has no control characters, and keeps its values', async () => {
  const body = [{ Name: name }];
  const { out } = await ask({ 'GET /v1/targets': { body } }, ['targets', '--format', 'json']);
  expect([isPrintable(out), JSON.parse(out)]).toEqual([true, body]);
});

test('YAML has no control characters, and keeps its values', async () => {
  const body = { targets: [{ name, notes: 'plain\u202etext', meta: { 'k\u202e': 'two\n\u202elines\n' } }] };
  const { out } = await ask({ 'GET /v1/apply': { body }, 'GET /v1/definitions': { body: [] } }, ['export']);
  expect([isPrintable(out), parse(out)]).toEqual([true, body]);
});

test('CSV has no control characters', async () => {
  const body = { Rows: [{ Kind: 'service', Name: name, Removed: false, Uptime: 1 }] };
  const { out } = await ask({ 'GET /v1/report': { body } }, ['report', '--format', 'csv']);
  expect([isPrintable(out), out]).toEqual([true, expect.stringContaining('a\\u001b[31m')]);
});

test('errors have no control characters, whether they come from the agent or from the command line', async () => {
  const results = [
    await ask({ 'GET /v1/targets': { status: 500, body: name } }, ['targets']),
    await rollcall([name]),
    await rollcall(['members', `--${name}`]),
    await rollcall(['members', '--token-file', name]),
  ];
  for (const { error } of results)
    expect([isPrintable(error), error]).toEqual([true, expect.stringContaining('[31m')]);
});
