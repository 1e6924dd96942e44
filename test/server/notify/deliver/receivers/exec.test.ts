import { expect, test } from 'vitest';
import { firing, send } from './notifications.ts';

test('a program gets the notification on standard input and in variables, but not the environment of the agent', async () => {
  process.env.RECEIVER_TEST_SECRET = 'secret';
  const script = 'read -r json; echo "$ROLLCALL_TITLE|$RECEIVER_TEST_SECRET|$TEAM|$json"; exit 1';
  const result = await send({ type: 'exec', args: ['sh', '-c', script], env: { TEAM: 'shop' } });
  delete process.env.RECEIVER_TEST_SECRET;
  expect(result).toMatchObject({
    kind: 'retry',
    reason: expect.stringMatching(
      /^sh exited with code 1: web-1: Disk is critical\|\|shop\|\{"Schema":1,"Key":/,
    ),
  });
});

test.each([
  [['true'], { kind: 'delivered', detail: 'exit code 0' }],
  [['/no/such/program'], { kind: 'retry', reason: '/no/such/program does not exist' }],
  [['sh', '-c', 'kill -9 $$'], { kind: 'retry', reason: 'sh was killed by SIGKILL' }],
  [['sleep', '60'], { kind: 'retry', reason: 'sleep was stopped after 200 ms' }],
])('the result of %j', async (args, expected) => {
  const timeout = args[0] === 'sleep' ? '200ms' : '60s';
  expect(await send({ type: 'exec', args, timeout }, { ...firing, title: 'a\0b' })).toEqual(expected);
});

test('a secret in the variables of a program is hidden before its output is shortened', async () => {
  const env = { API_TOKEN: 'opensesame'.repeat(30) };
  expect(await send({ type: 'exec', args: ['sh', '-c', 'echo "wrong: $API_TOKEN"; exit 1'], env })).toEqual({
    kind: 'retry',
    reason: 'sh exited with code 1: wrong: (hidden)',
  });
});
