import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

test('leave prints the reason if the agent refuses', async () => {
  expect(await ask({ 'PUT /v1/agent/leave': {} }, ['leave'])).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^The agent has left\.\n.*systemctl disable rollcall\n$/),
  });
  const refused = { status: 500, body: 'refused: the quorum would be lost' };
  expect(await ask({ 'PUT /v1/agent/leave': refused }, ['leave'])).toMatchObject({
    code: 1,
    out: '',
    error: 'rollcall: refused: the quorum would be lost\n',
  });
});
