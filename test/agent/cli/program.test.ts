import { expect, test } from 'vitest';
import { programVersion } from '../../../proto/version.ts';
import { rollcall } from './harness.ts';

test('the help lists every command with a description', async () => {
  const { code, out } = await rollcall(['--help']);
  expect(code).toBe(0);
  for (const name of ['agent', 'members', 'checks', 'events', 'join', 'leave', 'info', 'validate']) {
    expect(out).toMatch(new RegExp(`^  ${name}\\b.* [A-Z].*\\.$`, 'm'));
  }
});

test('the help groups the commands, and begins with the daily ones', async () => {
  expect((await rollcall(['--help'])).out).toMatch(
    /^See what is happening:\n {2}status .*^Respond to a problem:\n {2}ack .*^Other commands:\n {2}event /ms,
  );
});

test('each command has its own help', async () => {
  const { code, out } = await rollcall(['events', '--help']);
  expect(code).toBe(0);
  expect(out).toContain('--follow');
  expect(out).toContain('ROLLCALL_HTTP_ADDR');
});

test.each([
  [['mebmers'], 'unknown command "mebmers": did you mean "members"?'],
  [['frobnicate'], 'unknown command "frobnicate": see rollcall --help'],
  [['members', '--fromat', 'json'], 'Did you mean --format?'],
  [['members', '--format', 'xml'], 'Allowed choices are table, json'],
  [['join'], "missing required argument 'address'"],
  [['events', '--after', '-1'], 'It must be a whole number.'],
  [
    ['members', '--http-addr', '[::1'],
    '--http-addr: "[::1" is not a valid HOST[:PORT]: the closing bracket is missing',
  ],
  [['maint', '--enable', '--disable'], 'cannot be used with option'],
  [['maint', '--reason', 'x'], '--service and --reason need --enable or --disable'],
])('wrong usage has exit code 2 and an error message: %j', async (argv, words) => {
  const { code, out, error } = await rollcall(argv);
  expect(error).toContain(words);
  expect(error).toMatch(/^rollcall: /);
  expect({ code, out }).toEqual({ code: 2, out: '' });
});

test('a command without a reachable agent prints one line and has exit code 1', async () => {
  const { code, out, error } = await rollcall(['members'], { ROLLCALL_HTTP_ADDR: '127.0.0.1:1' });
  expect({ code, out }).toEqual({ code: 1, out: '' });
  expect(error).toBe(
    'rollcall: cannot connect to the agent at http://127.0.0.1:1 (connection refused): start it, or set --http-addr or ROLLCALL_HTTP_ADDR\n',
  );
});

test('--version prints the version of the package', async () => {
  expect((await rollcall(['--version'])).out).toBe(`${programVersion}\n`);
});

test('rollcall without a command prints the help', async () => {
  const { code, error, out } = await rollcall([]);
  expect(out + error).toContain('Usage: rollcall');
  expect(code).toBe(2);
});
