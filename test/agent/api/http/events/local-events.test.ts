import { expect, test } from 'vitest';
import { checkEventName, encodeCheckEvent } from '../../../../../agent/gossip/events/check-event.ts';
import { localEventsKept } from '../../../../../agent/gossip/events/local-events.ts';
import { member, startApi, type TestApi } from '../harness.ts';

/** This agent receives a check event from another agent. */
function receive(api: TestApi, node: string, check: string, output = ''): void {
  const payload = encodeCheckEvent({
    node,
    service: '',
    serviceName: '',
    check,
    from: 'passing',
    to: 'critical',
    cause: 'check',
    output,
    observedAtWallMs: 0,
    omitted: 0,
  })!;
  api.localEvents.receiveUserEvent({ name: checkEventName, payload, ltime: 1, coalesce: false });
}

async function subscribe(api: TestApi, path: string, accept: string) {
  const abort = new AbortController();
  const answer = await fetch(api.url(path), { headers: { accept }, signal: abort.signal });
  const reader = answer.body!.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  const until = async (marker: string): Promise<string> => {
    while (!text.includes(marker)) {
      const { value, done } = await reader.read();
      if (done) throw new Error(`the stream ended with ${JSON.stringify(text)}`);
      text += value;
    }
    return text;
  };
  return { answer, until, end: () => abort.abort() };
}

test('local events are listed without servers, oldest first and without offsets', async () => {
  const api = await startApi();
  receive(api, 'web-1', 'http', 'HTTP 503');
  api.localEvents.receiveChange({ kind: 'failed', member: member('web-2'), evidence: null });
  const response = await api.request('/v1/events/local');
  expect(response.json()).toMatchObject([
    { Schema: 1, Kind: 'check.changed', Node: 'web-1', Check: 'http', To: 'critical', Output: 'HTTP 503' },
    { Kind: 'node.failed', Node: 'web-2', From: 'alive', To: 'failed' },
  ]);
  expect(response.text).not.toContain('"Offset"');
});

test('local events can be filtered and limited', async () => {
  const api = await startApi();
  for (const node of ['web-1', 'web-2', 'web-3']) receive(api, node, 'http');
  const nodes = async (query: string) =>
    ((await api.request(`/v1/events/local?${query}`)).json() as { Node: string }[]).map(({ Node }) => Node);
  expect(await nodes('node=web-2')).toEqual(['web-2']);
  expect(await nodes('limit=2')).toEqual(['web-2', 'web-3']);
  expect(await nodes('filter=Node+matches+%22-[13]$%22')).toEqual(['web-1', 'web-3']);
  expect(await nodes('kind=node.*')).toEqual([]);
});

test.each([
  ['kind=nope', '"nope" is not an event kind'],
  [
    'kind=node.failed&kind=node.missing',
    'Invalid kind: only the servers write node.missing. The local events are node.joined, node.failed, node.recovered, node.left, node.reaped, check.changed, agent.stalled',
  ],
  ['tag=v1', 'Invalid tag: local events cannot be filtered by tags of services'],
  ['limit=0', 'Invalid limit'],
  ['filter=Node+is', 'column 6'],
])('rejected: %s', async (query, text) => {
  const api = await startApi();
  const response = await api.request(`/v1/events/local?${query}`);
  expect(response.status).toBe(400);
  expect(response.text.toLowerCase()).toContain(text.toLowerCase());
});

test('a stream of local events has only new ones', async () => {
  const api = await startApi();
  receive(api, 'before', 'http');
  const stream = await subscribe(api, '/v1/events/local', 'application/x-ndjson');
  expect(stream.answer.headers.get('content-type')).toBe('application/x-ndjson');
  receive(api, 'web-1', 'http');
  receive(api, 'web-2', 'http');
  const lines = (await stream.until('web-2')).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line).Node)).toEqual(['web-1', 'web-2']);
  stream.end();
});

test('local server-sent events have no id', async () => {
  const api = await startApi();
  const stream = await subscribe(api, '/v1/events/local/stream?node=web-2', '*/*');
  expect(stream.answer.headers.get('content-type')).toBe('text/event-stream');
  receive(api, 'web-1', 'http');
  receive(api, 'web-2', 'http');
  const text = await stream.until('\n\n');
  expect(text).toMatch(/^data: \{"Schema":1,.*"Node":"web-2".*\}\n\n$/);
  stream.end();
});

test('a slow client gets a gap with the number of missed local events', async () => {
  const api = await startApi();
  const stream = await subscribe(api, '/v1/events/local', 'application/x-ndjson');
  for (let number = 0; number < localEventsKept + 7; number++) receive(api, 'web-1', `c${number}`);
  const [first] = (await stream.until(`"c${localEventsKept + 6}"`)).split('\n');
  expect(JSON.parse(first!)).toEqual({
    Gap: { From: 0, To: 0, Reason: 'missed 7 local events: the client reads too slowly' },
  });
  stream.end();
});

test('when the agent stops, a stream of local events ends', async () => {
  const api = await startApi();
  const answer = await fetch(api.url('/v1/events/local/stream'));
  const [text] = await Promise.all([answer.text(), api.http.stop()]);
  expect(text).toBe('');
});
