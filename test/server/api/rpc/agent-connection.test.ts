import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { ExpectedError, errorCodes } from '../../../../proto/errors.ts';
import { encodeError } from '../../../../proto/rpc/error-codec.ts';
import { encodeFrame, type FrameKind } from '../../../../proto/rpc/frames.ts';
import { type AgentCall, agentAnswers } from '../../../../proto/schema/rpc/agent-answers.ts';
import { withValidAnswers } from '../../../../server/api/rpc/agent-connection.ts';
import { connected } from '../../../proto/rpc/connected.ts';

/**
 * Calls an agent that responds with these frames. Returns the answer or the error that the caller has at its
 * timeout.
 */
async function outcomeOf(method: AgentCall, ...frames: Array<[FrameKind, Uint8Array?]>) {
  const { far, clock, streams } = await connected({}, { calls: { [method]: () => new Promise(() => {}) } });
  let outcome: unknown = 'still waiting';
  const note = (value: unknown) => {
    outcome = value;
  };
  withValidAnswers('web-1', far).call(method, {}, { timeoutMs: 1_000 }).then(note, note);
  for (const [kind, body] of frames) streams[0].write(encodeFrame(kind, 1, body));
  await clock.settleFor(1_001);
  return outcome;
}

const invalid = { code: 'AGENT_ERROR', message: 'the agent of web-1 answered: invalid data' };
const key = Buffer.alloc(32).toString('base64');
const series = { name: '', unit: '', warning: '', critical: '', last: 0, periods: [] };

test.each(Object.keys(agentAnswers) as AgentCall[])(
  'an answer to %s has a schema and a maximum size',
  async (method) => {
    expect(await outcomeOf(method, ['answer', encode(null)])).toMatchObject(invalid);
    const tooLarge = encode({ text: 'x'.repeat(agentAnswers[method].bytesMax) });
    expect(await outcomeOf(method, ['answer', tooLarge])).toMatchObject({
      code: 'AGENT_ERROR',
      message: expect.stringContaining('larger than the limit'),
    });
  },
);

test.each<[string, AgentCall, unknown]>([
  ['a time that is no date', 'agent.output', { outputs: { disk: { output: '', atWallMs: 1e16 } } }],
  ['too many series', 'agent.values', { values: Array(101).fill(series) }],
  [
    'a point that is no list',
    'agent.values',
    { values: [{ ...series, periods: [{ stepMs: 60_000, points: [1] }] }] },
  ],
  ['a repeated key', 'agent.keyring', { keys: [key, key], error: '' }],
  ['a text that is no key', 'agent.keyring', { keys: ['text'], error: '' }],
])('an answer with %s is invalid', async (_, method, answer) => {
  expect(await outcomeOf(method, ['answer', encode(answer)])).toMatchObject(invalid);
});

test('unknown fields of an answer are not passed on', async () => {
  const answer = { keys: [key], error: '' };
  expect(await outcomeOf('agent.keyring', ['answer', encode({ ...answer, knownLeader: false })])).toEqual(
    answer,
  );
});

test('an answer that is incomplete or cannot be decoded ends the call by its timeout', async () => {
  expect(await outcomeOf('agent.token', ['large'])).toMatchObject({ code: 'TIMEOUT' });
  for (const kind of ['answer', 'pong'] as const)
    expect(await outcomeOf('agent.token', [kind, encode('text').subarray(0, 2)])).toMatchObject({
      code: 'NOT_FOUND',
    });
});

test('every error of an agent becomes AGENT_ERROR, with one short line of text', async () => {
  for (const code of errorCodes) {
    const error = encodeError(new ExpectedError(code, 'text\n'.repeat(100), { status: 200, data: 1 }));
    const message = expect.stringMatching(/^the agent of web-1 answered: text .{0,300}$/);
    expect(await outcomeOf('agent.run', ['failure', error])).toMatchObject({
      code: 'AGENT_ERROR',
      status: 502,
      data: null,
      message,
    });
  }
});
