import { expect, test } from 'vitest';
import { answersPerReaderMax } from '../../../proto/rpc/answer-limits.ts';
import { answerWindowBytes } from '../../../proto/rpc/flow-control.ts';
import { isInterruptedRelay, type LargeAnswer } from '../../../proto/rpc/large-answer.ts';
import { stalledMsMax } from '../../../proto/rpc/result-sender.ts';
import { highWaterMark } from '../../../proto/rpc/write-buffer.ts';
import { connected } from './connected.ts';
import { statusOf } from './memory-network.ts';

const answerOf = (kB: number) => ({
  ...statusOf(1),
  peers: Array.from({ length: kB / 4 }, (_, at) => String(at).padEnd(4_000)),
});
const large = answerOf(2_000);
const serving = (answer: object) => ({
  calls: { status: async () => answer as never, 'node.retire': async () => ({ isRetired: true }) },
});
const beyondFrame = { peers: Array(140).fill(new Uint8Array(512 * 1024)) };

/** The client has asked a follower, and does not read the answer yet. */
async function stalledRelay(signal = new AbortController().signal) {
  const leader = await connected(serving(large));
  const follower = await connected({
    calls: { status: () => leader.near.call('status', {}, { relay: true }) },
  });
  const [client] = follower.streams;
  client.stalled = true;
  const answer = follower.near
    .call('status', {}, { signal, timeoutMs: 60_000 })
    .catch((error: unknown) => error);
  await follower.clock.settleFor(1);
  const resume = () => {
    client.stalled = false;
    client.deliver();
    return answer;
  };
  return { leader, follower, resume };
}

test('an answer can be larger than a frame', async () => {
  const { near } = await connected(serving(beyondFrame));
  expect((await near.call('status', {})).peers.length).toBe(140);
});

test('the answer of an agent cannot fill the memory of a server', async () => {
  const { near } = await connected(serving(beyondFrame), {}, 'agent');
  await expect(near.call('status', {})).rejects.toMatchObject({ code: 'TOO_LARGE' });
});

test('a small answer passes a large one, and closing waits for both', async () => {
  const { near } = await connected(serving(large));
  const first = near.call('status', {});
  expect(await Promise.race([first, near.call('node.retire', { node: 'a' })])).toEqual({ isRetired: true });
  await near.close(1_000);
  expect(await first).toEqual(large);
});

test.each([200, 2_000])('answers of %i kB do not pile up in front of heartbeats', async (kB) => {
  const { near, far, streams, clock } = await connected(serving(answerOf(kB)));
  streams[0].stalled = true;
  const answers = Array.from({ length: 12 }, () => near.call('status', {}));
  await clock.settleFor(1);
  expect(far.waitingBytes).toBeLessThan(highWaterMark + 210_000);
  streams[0].stalled = false;
  streams[0].deliver();
  for (const { peers } of await Promise.all(answers)) expect(peers.length).toBe(kB / 4);
});

test('too many large answers get status 429', async () => {
  const { near } = await connected(serving(large));
  const answers = Array.from({ length: answersPerReaderMax + 1 }, () =>
    near.call('status', {}, { relay: true }),
  );
  await expect(answers.at(-1)).rejects.toMatchObject({ status: 429 });
});

test('large and small items of a stream keep their order', async () => {
  const items = [1, large, answerOf(100), large, 2];
  async function* save() {
    yield* items as never[];
  }
  const { near } = await connected({ streams: { 'snapshot.save': save } });
  const received = [];
  for await (const item of near.stream('snapshot.save', { stale: false })) received.push(item);
  expect(received).toEqual(items);
});

test('a follower passes an answer on at the speed of its caller', async () => {
  const { follower, resume } = await stalledRelay();
  expect(follower.far.waitingBytes).toBeLessThan(2 * answerWindowBytes);
  expect(await resume()).toEqual(large);
});

test('the loss of the leader during an answer is an error that can be retried, not a shorter list', async () => {
  const { leader, resume } = await stalledRelay();
  leader.streams[1].destroy();
  expect(isInterruptedRelay(await resume())).toBe(true);
});

test('a caller that stops reading frees the leader', async () => {
  const { leader, follower, resume } = await stalledRelay();
  await follower.clock.settleFor(stalledMsMax);
  await leader.far.close(60_000);
  expect(await resume()).toMatchObject({ code: 'TIMEOUT' });
});

test('a cancelled call frees the leader', async () => {
  const abort = new AbortController();
  const { leader, resume } = await stalledRelay(abort.signal);
  abort.abort();
  await leader.far.close(60_000);
  expect(await resume()).toMatchObject({ code: 'STOPPING' });
});

test.each([1, 5])(
  'a host that does not read its answers through %i followers leaves room for other hosts',
  async (count) => {
    const answer = answerOf(400);
    const followers = await Promise.all(Array.from({ length: count }, () => connected(serving(answer))));
    const read = ({ near }: (typeof followers)[number], host: string) =>
      near.call('status', {}, { relay: true, relayHost: host });
    for (const follower of followers)
      await Promise.allSettled(Array.from({ length: answersPerReaderMax }, () => read(follower, 'slow')));
    const other = (await read(followers[0]!, 'other')) as unknown as LargeAnswer;
    expect(await other.decode(Infinity)).toEqual(answer);
    for (const { far } of followers) far.drop('the test has ended');
  },
);
