import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

const servers = [
  { ID: 'id-1', Node: 's1', Address: '10.0.0.1:8300', Leader: true, Voter: true },
  { ID: 'id-2', Node: 's2', Address: '10.0.0.2:8300', Leader: false, Voter: false },
];
const listed = { 'GET /v1/operator/raft/configuration': { body: { Servers: servers, Index: 0 } } };

test('list-peers prints the leader and the voters', async () => {
  const { code, out } = await ask(listed, ['operator', 'raft', 'list-peers']);
  expect(code).toBe(0);
  expect(out.split('\n')).toEqual([
    'Node  ID    Address        State     Voter',
    's1    id-1  10.0.0.1:8300  leader    true',
    's2    id-2  10.0.0.2:8300  follower  false',
    '',
  ]);
});

test('list-peers does not show a server that was shut down as a follower, and prints its warning', async () => {
  const Servers = [servers[0], { ...servers[1], Problem: 'left', Warnings: ['0 more servers may fail'] }];
  const { out } = await ask({ 'GET /v1/operator/raft/configuration': { body: { Servers } } }, [
    'operator',
    'raft',
    'list-peers',
  ]);
  expect(out).toMatch(/^s2 .* left .*\nWarning: 0 more servers may fail$/m);
});

test.each([
  ['failed', /^s1 .* no leader .*\ns2 .* failed .*\n.*1 of 2; needed: 2\. Start s2\. .*operator recover/m],
  [undefined, /2 of 2; needed: 2\. .*rollcall doctor/],
])('list-peers without a leader says what to do when the other server is %s', async (Problem, expected) => {
  const Servers = [
    { ...servers[0], Leader: false },
    { ...servers[1], Voter: true, Problem },
  ];
  const answers = { 'GET /v1/operator/raft/configuration': { body: { Servers } } };
  const { out } = await ask(answers, ['operator', 'raft', 'list-peers', '--stale']);
  expect(out).toMatch(expected);
  expect(out).not.toContain('follower');
});

test('remove-peer accepts the name, id or address of a server', async () => {
  const answers = { ...listed, 'DELETE /v1/operator/raft/peer': {} };
  for (const name of ['s2', 'id-2', '10.0.0.2:8300']) {
    const { code, out, requests } = await ask(answers, ['operator', 'raft', 'remove-peer', name]);
    expect([code, out]).toEqual([0, 'Removed s2 from the Raft configuration.\n']);
    expect(requests.at(-1)!.query.get('id')).toBe('id-2');
  }
  const { code, error } = await ask(answers, ['operator', 'raft', 'remove-peer', 's3']);
  expect([code, error]).toEqual([1, 'rollcall: s3 is not a server (servers: s1, s2)\n']);
});

test('remove-peer prints the reason if the servers refuse', async () => {
  const reason =
    'the cluster would lose its quorum: 1 of the 2 remaining voters would be healthy, and 2 are needed';
  const answers = { ...listed, 'DELETE /v1/operator/raft/peer': { status: 500, body: reason } };
  const { code, error } = await ask(answers, ['operator', 'raft', 'remove-peer', 's1']);
  expect([code, error]).toEqual([1, `rollcall: ${reason}\n`]);
});

test('add-voter and transfer-leader send the id of the server', async () => {
  const answers = {
    ...listed,
    'PUT /v1/operator/raft/voter': {},
    'PUT /v1/operator/raft/transfer-leader': { body: { Success: true } },
  };
  expect((await ask(answers, ['operator', 'raft', 'add-voter', 's2'])).out).toBe('Promoted s2 to voter.\n');
  const given = await ask(answers, ['operator', 'raft', 'transfer-leader', 's1']);
  expect(given.out).toBe('s1 is the leader.\n');
  const transfers = given.requests.filter((request) => request.method === 'PUT');
  expect(transfers.map((request) => request.query.get('id'))).toEqual(['id-1']);
  const any = await ask(answers, ['operator', 'raft', 'transfer-leader']);
  expect(any.requests[0]!.query.has('id')).toBe(false);
});
