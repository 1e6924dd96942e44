import { expect, test } from 'vitest';
import type { Reply } from '../../../http/server.ts';
import { ask } from '../harness.ts';

const [old, young] = ['b2xk', 'eW91bmc='];

const pool = {
  Keys: { [old]: 3, [young]: 2 },
  PrimaryKeys: { [old]: 2, [young]: 1 },
  NumNodes: 4,
  Messages: { d: 'no answer' },
  Rings: { a: [young, old], b: [old, young], c: [old] },
};

test('keyring list prints on how many members each key is installed, primary and missing', async () => {
  const { code, out, requests } = await ask({ 'GET /v1/operator/keyring': { body: [pool] } }, [
    'keyring',
    'list',
  ]);
  expect(code).toBe(0);
  expect(requests[0]!.query.has('rings')).toBe(true);
  expect(out.split('\n')).toEqual([
    'Key       Installed  Primary  Missing on',
    'b2xk      3/4        2/4',
    'eW91bmc=  2/4        1/4      c',
    'd: no answer',
    '',
  ]);
});

test.each([
  ['install', 'POST', 'Installed the key on all members.'],
  ['use', 'PUT', 'Changed the primary key on all members.'],
  ['remove', 'DELETE', 'Removed the key from all members.'],
])('keyring %s sends a %s request with the key', async (name, method, message) => {
  const answers = { [`${method} /v1/operator/keyring`]: {} };
  const { code, out, requests } = await ask(answers, ['keyring', name, young]);
  expect({ code, out }).toEqual({ code: 0, out: `${message}\n` });
  expect(JSON.parse(requests[0]!.body)).toEqual({ Key: young });
});

/** Responses of an agent that rotates a key: each request for the state returns the next one. */
function rotation(...states: object[]): Record<string, Reply> {
  const state = { State: 'running', Step: '', Reason: '', To: young, From: old };
  return {
    'PUT /v1/agent/key-rotation': { body: state },
    'DELETE /v1/agent/key-rotation': { body: state },
    get 'GET /v1/agent/key-rotation'() {
      return { body: { ...state, ...states.shift() } };
    },
  };
}

test('keyring rotate prints each step and each reason for a delay once', async () => {
  const answers = rotation(
    { Step: 'install' },
    { Step: 'install', Reason: 'no answer from b' },
    { Step: 'use' },
    { State: 'done', Step: 'remove' },
  );
  const { code, out, requests } = await ask(answers, ['keyring', 'rotate']);
  expect(code).toBe(0);
  expect(out.split('\n')).toEqual([
    'Installing the new key on all members …',
    '  no answer from b',
    'Changing the primary key on all members …',
    `All running members use ${young} and have no other key.`,
    '',
  ]);
  expect([requests[0]!.method, requests[0]!.body]).toEqual(['PUT', '{}']);
});

test('keyring rotate sends --to, --resume, --abort and --status', async () => {
  const done = { State: 'done' };
  const to = await ask(rotation(done), ['keyring', 'rotate', '--to', young]);
  expect(JSON.parse(to.requests[0]!.body)).toEqual({ Key: young });
  const resume = await ask(rotation(done), ['keyring', 'rotate', '--resume']);
  expect([resume.requests[0]!.method, resume.requests[0]!.query.has('resume')]).toEqual(['PUT', true]);
  const abort = await ask(rotation(done), ['keyring', 'rotate', '--abort']);
  expect(abort.requests[0]!.method).toBe('DELETE');
  const status = await ask(rotation({ Step: 'use', Reason: 'no answer from b' }), [
    'keyring',
    'rotate',
    '--status',
  ]);
  expect(status.out).toBe('running at "use": no answer from b\n');
  expect(await ask({}, ['keyring', 'rotate', '--resume', '--abort'])).toMatchObject({ code: 2 });
});

test('an interrupted key rotation has exit code 1 and prints the reason', async () => {
  const broken = { State: 'interrupted', Reason: 'another agent is changing the keys' };
  expect(await ask(rotation(broken), ['keyring', 'rotate'])).toMatchObject({
    code: 1,
    error: 'rollcall: the rotation was interrupted: another agent is changing the keys\n',
  });
});
