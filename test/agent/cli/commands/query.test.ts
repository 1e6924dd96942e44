import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

const base64 = (text: string) => Buffer.from(text).toString('base64');
const path = 'PUT /v1/agent/query-members/uptime';
const result = {
  Acks: ['web-2', 'web-1'],
  Answers: [
    { From: 'web-1', Payload: base64('up 3 days\nload 0.5\n') },
    { From: 'web-2', Payload: null },
  ],
};

test('each line of a response starts with the name of the member', async () => {
  const { code, out } = await ask({ [path]: { body: result } }, ['query', 'uptime']);
  expect(code).toBe(0);
  expect(out.split('\n')).toEqual(['web-1: up 3 days', 'web-1: load 0.5', 'web-2: ', '2 responses.', '']);
});

test('query sends all options and prints acks', async () => {
  const options = [
    '--node',
    'a',
    '--node',
    'b',
    '--tag',
    'role=web.*',
    '--ack',
    '--relay',
    '2',
    '--timeout',
    '3s',
  ];
  const { out, requests } = await ask({ [path]: { body: result } }, ['query', 'uptime', 'now?', ...options]);
  expect(out).toContain('web-1 received the query\nweb-2 received the query\n');
  expect(out).toContain('2 members received the query, 2 responses.');
  const { body, query } = requests.at(-1)!;
  expect(body).toBe('now?');
  expect([...query].join(' ')).toBe('node,a node,b tag,role=web.* ack, relay-factor,2 timeout,3s');
});

test('control characters of a response are removed, except with --format json', async () => {
  const response = { Acks: [], Answers: [{ From: 'a', Payload: base64('\u001b[2J') }] };
  expect((await ask({ [path]: { body: response } }, ['query', 'uptime'])).out).not.toContain('\u001b');
  const json = await ask({ [path]: { body: response } }, ['query', 'uptime', '--format', 'json']);
  expect(JSON.parse(json.out)).toEqual(response);
});
