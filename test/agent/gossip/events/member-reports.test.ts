import { expect, test } from 'vitest';
import type { Member, QueryRequest } from '../../../../agent/gossip/core/membership.ts';
import { answerMembers, membersQuery, queryMembers } from '../../../../agent/gossip/events/member-reports.ts';

const nowMs = 1_000_000;

function member(name: string, fields: Partial<Member> = {}): Member {
  const address = { host: '10.0.0.1', port: 8301 };
  const tags = { id: `id-${name}` };
  return { name, address, tags, state: 'alive', incarnation: 1, sinceWallMs: 0, vsn: [], ...fields };
}

/** A server that queries members which all know `known`. */
function server(known: readonly Member[], others: readonly string[]) {
  const queries: QueryRequest[] = [];
  const self = member('server');
  const memberOf = (name: string) => known.find((each) => each.name === name);
  const membership = {
    self: () => self,
    members: () => [self, ...others.map((name) => member(name))],
    query: async (request: QueryRequest) => {
      queries.push(request);
      const payload = answerMembers({ member: memberOf }, nowMs, request.payload)!;
      return { acks: [], answers: request.nodes.map((from) => ({ from, payload })) };
    },
  };
  return { queries, ask: (names: readonly string[]) => queryMembers(membership, { unit: () => 0.5 }, names) };
}

test('members report the state of a node and its age', async () => {
  const { ask } = server([member('web-1', { state: 'failed', sinceWallMs: nowMs - 7_000 })], ['db-1']);
  expect(await ask(['web-0', 'web-1'])).toEqual([
    {
      node: 'web-1',
      nodeId: 'id-web-1',
      incarnation: 1,
      state: 'failed',
      fromAgoMs: 7_000,
      observer: 'db-1',
      evidence: null,
    },
  ]);
});

test('queries and responses for many nodes with long names fit into the limits of Serf', async () => {
  const names = Array.from({ length: 64 }, (_, n) => `${n}-`.padEnd(63, 'x'));
  const known = names.map((name) =>
    member(name, { tags: { id: 'f'.repeat(36) }, state: 'leaving', sinceWallMs: -1e12 }),
  );
  const { ask, queries } = server(
    known,
    Array.from({ length: 20 }, (_, n) => `db-${n}`),
  );
  expect(new Set((await ask(names)).map(({ node }) => node))).toEqual(new Set(names));
  for (const { name, nodes, payload } of queries) {
    expect(name).toBe(membersQuery);
    expect(nodes).toHaveLength(5);
    expect(payload.length).toBeLessThan(600);
    const answer = answerMembers({ member: (of) => known.find((each) => each.name === of) }, nowMs, payload);
    expect(answer!.length).toBeLessThan(800);
  }
});

test('no query is sent without other members, and an invalid query gets no response', async () => {
  const { ask, queries } = server([], []);
  expect(await ask(['web-1'])).toEqual([]);
  expect(queries).toEqual([]);
  for (const text of ['', '{"a":1}', '[1]']) {
    expect(answerMembers({ member: () => undefined }, nowMs, Buffer.from(text))).toBeNull();
  }
});
