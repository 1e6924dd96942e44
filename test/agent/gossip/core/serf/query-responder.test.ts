import { expect, test } from 'vitest';
import type { RespondToQuery } from '../../../../../agent/gossip/core/gossip-event.ts';
import { LamportClock } from '../../../../../agent/gossip/core/serf/lamport.ts';
import { QueryResponder } from '../../../../../agent/gossip/core/serf/query-responder.ts';
import type { SerfMessage, SerfQuery } from '../../../../../proto/gossip/messages.ts';
import { encodeFilter } from '../../../../../proto/gossip/serf/query-filter.ts';
import { decodeSerf } from '../../../../../proto/gossip/serf/serf-codec.ts';
import { setup } from '../harness.ts';

function make() {
  const sim = setup();
  const { addMember, core, takeSent } = sim;
  const asker = addMember('asker');
  const requests: { name: string; respond: RespondToQuery }[] = [];
  const answers = new QueryResponder({
    ...core,
    clock: new LamportClock(),
    onQuery: ({ name }, respond) => requests.push({ name, respond }),
  });
  const query: SerfQuery = {
    type: 'serf.query',
    ltime: 3,
    id: 99,
    addr: asker.addr,
    port: asker.port,
    sourceNode: 'asker',
    filters: [],
    flags: 1,
    relayFactor: 0,
    timeoutNs: 1e9,
    name: 'load',
    payload: null,
  };
  const received = (name: string): SerfMessage[] =>
    takeSent(name).flatMap((message) =>
      message.type === 'user' ? [decodeSerf(message.payload).message!] : [],
    );
  return { ...sim, answers, query, requests, received };
}

test('a query gets one ack and one response, sent directly', () => {
  const { answers, requests, received, query } = make();
  expect(answers.receive(query)).toBe(true);
  expect(received('asker')).toMatchObject([
    { type: 'serf.queryResponse', id: 99, ltime: 3, from: 'me', flags: 1 },
  ]);
  requests[0]?.respond(Buffer.from('0.5'));
  requests[0]?.respond(Buffer.from('again'));
  expect(received('asker')).toMatchObject([{ flags: 0, payload: Uint8Array.from(Buffer.from('0.5')) }]);
});

test('a repeated query is ignored, and an ack is sent only on request', () => {
  const { answers, requests, received, query } = make();
  expect([
    answers.receive(query),
    answers.receive(query),
    answers.receive({ ...query, id: 100, flags: 0 }),
  ]).toEqual([true, false, true]);
  expect(received('asker')).toHaveLength(1);
  expect(requests).toHaveLength(2);
});

test('a response after the timeout is not sent', () => {
  const { answers, requests, clock, received, query } = make();
  answers.receive({ ...query, flags: 0 });
  clock.runFor(1_001);
  requests[0]?.respond(Buffer.from('late'));
  expect(received('asker')).toEqual([]);
});

test('all filters must match, and an invalid one matches no node', () => {
  const { answers, requests, query } = make();
  const ask = (id: number, ...filters: Uint8Array[]) => answers.receive({ ...query, id, filters });
  const tag = (name: string, expression: string) => encodeFilter({ kind: 'tag', tag: name, expression });
  const nodes = (...names: string[]) => encodeFilter({ kind: 'nodes', nodes: names });
  expect(ask(1, nodes('me', 'x'), tag('id', '^my'))).toBe(true);
  ask(2, tag('missing', '^$'));
  expect(requests).toHaveLength(2);
  // It is passed on nevertheless, because other members may match.
  expect(ask(3, nodes('x'))).toBe(true);
  ask(4, tag('id', '^other'));
  ask(5, tag('id', '('));
  ask(6, Uint8Array.of(9, 9));
  ask(7, nodes('me'), tag('id', '^other'));
  expect(requests).toHaveLength(2);
});

test('a response that is too large is not sent', () => {
  const { answers, requests, received, core, query } = make();
  answers.receive({ ...query, flags: 0 });
  requests[0]?.respond(new Uint8Array(2_000));
  expect(received('asker')).toEqual([]);
  expect(core.counters.get('query_responses_too_large')).toBe(1);
});

test('with a relay factor the response is also sent through other members', () => {
  const { answers, received, addMember, query } = make();
  for (const name of ['a', 'b', 'c']) addMember(name);
  answers.receive({ ...query, relayFactor: 2 });
  const relayed = ['asker', 'a', 'b', 'c']
    .flatMap((name) => received(name))
    .filter(({ type }) => type === 'serf.relay');
  expect(relayed).toHaveLength(2);
  expect(relayed[0]).toMatchObject({ destName: 'asker', destPort: 8301 });
  const { message } = decodeSerf(relayed[0]?.type === 'serf.relay' ? relayed[0].inner : new Uint8Array(0));
  expect(message).toMatchObject({ type: 'serf.queryResponse', flags: 1 });
});

test('queries from before a restart are not answered again', () => {
  const { answers, requests, query } = make();
  answers.ignoreBefore(4);
  expect([answers.receive(query), answers.receive({ ...query, ltime: 4 })]).toEqual([false, true]);
  expect(requests).toHaveLength(1);
});

test('a query with an invalid address gets no response', () => {
  const { answers, query, sent } = make();
  answers.receive({ ...query, addr: new Uint8Array(3) });
  expect(sent).toEqual([]);
});

test('the tag filters of a query share one limit', () => {
  const { answers, requests, query } = make();
  const filter = encodeFilter({ kind: 'tag', tag: 'id', expression: 'my-id|x{300}' });
  answers.receive({ ...query, id: 1, name: 'one', filters: [filter] });
  answers.receive({ ...query, id: 2, name: 'two', filters: [filter, filter] });
  expect(requests.map(({ name }) => name)).toEqual(['one']);
});

test('the number of queries with tag filters is limited per second', () => {
  const { answers, clock, requests, query } = make();
  const filters = [encodeFilter({ kind: 'tag', tag: 'id', expression: 'my' })];
  for (let id = 0; id < 32; id++) answers.receive({ ...query, id, filters });
  const isGossipedOn = answers.receive({ ...query, id: 32, filters });
  expect(isGossipedOn).toBe(true);
  expect(requests.splice(0)).toHaveLength(32);
  answers.receive(query);
  clock.runFor(1_000);
  answers.receive({ ...query, id: 100, filters });
  expect(requests).toHaveLength(2);
});
