import { describe, expect, test } from 'vitest';
import type { AppendRequest } from '../../../../../proto/raft/raft.ts';
import { follower, leader, message, ofType, type SingleStart, type TestServer } from '../harness.ts';

/** A leader of term 2 over `a, b, c`; both followers have its entries 1 to log.length + 1. */
function leading(start: SingleStart = {}): TestServer {
  const server = leader({ log: [1], ...start });
  acknowledgeAll(server, server.status.lastIndex);
  return server;
}

function acknowledgeAll(server: TestServer, index: number, from: readonly string[] = ['b', 'c']): void {
  for (const each of from) {
    server.step(message('appendResponse', { from: each, term: server.status.term, index }));
  }
}

/** Range of entries in each append to `to`: [first, last], or [prev] for an empty one. */
function ranges(out: readonly { type: string }[], to = 'b'): number[][] {
  return ofType(out as never, 'append')
    .filter((each) => each.to === to)
    .map(({ entries, prevIndex }: AppendRequest) =>
      entries.length === 0 ? [prevIndex] : [entries[0]!.index, entries.at(-1)!.index],
    );
}

function progressOf(server: TestServer, id = 'b') {
  return server.status.peers.find((peer) => peer.id === id)!;
}

/** Proposes commands in one batch and returns the messages it causes. */
function proposeInOneTurn(server: TestServer, ...texts: string[]) {
  for (const text of texts) server.core.propose([new TextEncoder().encode(text)]);
  return server.drain();
}

describe('probe', () => {
  test('sends one append and waits for the response', () => {
    const server = leader({ log: [1] });
    expect(progressOf(server)).toMatchObject({ state: 'probe', match: 0, next: 2 });
    expect(ranges(proposeInOneTurn(server, 'x', 'y'))).toEqual([]);
    expect(ranges(server.tick())).toEqual([]);
  });

  test('an acknowledgement starts replication of all further entries', () => {
    const server = leader({ log: [1] });
    proposeInOneTurn(server, 'x', 'y');
    const out = server.step(message('appendResponse', { term: 2, index: 2 }));
    expect(ranges(out)).toEqual([[3, 4]]);
    expect(progressOf(server)).toMatchObject({ state: 'replicate', match: 2, next: 5 });
  });

  test('a probe is small even with many entries, because it mostly finds out where the logs agree', () => {
    const server = leader({ log: [1] });
    proposeInOneTurn(server, ...Array.from({ length: 10 }, () => 'x'.repeat(20_000)));
    expect(ranges(server.step(message('heartbeatResponse', { term: 2, round: 1 })))).toEqual([[2, 5]]);
  });

  test('an unanswered probe is repeated after the next heartbeat response, not earlier', () => {
    const server = leader({ log: [1] });
    expect(ranges(server.step(message('heartbeatResponse', { term: 2, round: 1 })))).toEqual([[2, 2]]);
    expect(ranges(server.tick())).toEqual([]);
  });

  test('after a rejection the next probe starts at the hint', () => {
    const server = leader({ log: [1, 1, 2, 2, 2, 5, 5] });
    const refusal = { term: 6, rejected: true, index: 7, hintIndex: 6, hintTerm: 3 };
    const [append] = ofType(server.step(message('appendResponse', refusal)), 'append');
    expect(append).toMatchObject({ to: 'b', prevIndex: 5, prevTerm: 2 });
    expect(append!.entries.map(({ index }) => index)).toEqual([6, 7, 8]);
  });
});

describe('replicate', () => {
  test('all proposals of a batch make one write and one append per follower', () => {
    const server = leading();
    server.promptDisk = false;
    const out = proposeInOneTurn(server, 'x', 'y', 'z');
    expect(ranges(out, 'b')).toEqual([[3, 5]]);
    expect(ranges(out, 'c')).toEqual([[3, 5]]);
    expect(server.pending).toHaveLength(1);
  });

  test('appends are sent before the leader has written the entries (10.2.1), which it counts only when they are durable', () => {
    const server = leading();
    server.promptDisk = false;
    expect(ranges(proposeInOneTurn(server, 'x'))).toEqual([[3, 3]]);
    acknowledgeAll(server, 3, ['b']);
    expect(server.status.commit).toBe(2);
    server.flush(1);
    expect(server.status.commit).toBe(3);
  });

  test('appends are sent without waiting for responses, up to the maximum number', () => {
    const server = leading({ config: { inflightMax: 3, uncommittedBytesMax: 10_000 } });
    const out = Array.from({ length: 5 }, (_, i) => ranges(proposeInOneTurn(server, `command ${i}`)));
    expect(out).toEqual([[[3, 3]], [[4, 4]], [[5, 5]], [], []]);
    expect(ranges(server.step(message('appendResponse', { term: 2, index: 4 })))).toEqual([[6, 7]]);
  });

  test('appends are sent without waiting for responses, up to the maximum bytes', () => {
    const server = leading({ config: { inflightBytesMax: 100 } });
    const out = Array.from({ length: 3 }, () => ranges(proposeInOneTurn(server, 'x'.repeat(60))));
    expect(out).toEqual([[[3, 3]], [[4, 4]], []]);
  });

  test('an append has a maximum size, and a larger entry is sent alone', () => {
    const server = leading({ config: { appendBytesMax: 100 } });
    const out = proposeInOneTurn(server, 'a', 'b', 'c', 'x'.repeat(500), 'd');
    expect(ranges(out)).toEqual([
      [3, 5],
      [6, 6],
      [7, 7],
    ]);
  });

  test('with a full window a heartbeat response causes an empty append, which shows what was lost (etcd-io/etcd#14633)', () => {
    const server = leading({ config: { inflightMax: 1 } });
    proposeInOneTurn(server, 'lost');
    proposeInOneTurn(server, 'waits');
    server.tick();
    const out = server.step(message('heartbeatResponse', { term: 2, round: 1 }));
    expect(ranges(out)).toEqual([[3]]);
    const refusal = { term: 2, rejected: true, index: 3, hintIndex: 2, hintTerm: 2 };
    expect(ranges(server.step(message('appendResponse', refusal)))).toEqual([[3, 4]]);
    expect(progressOf(server).state).toBe('probe');
  });

  test('an up-to-date follower gets no empty append', () => {
    const server = leading();
    server.tick();
    expect(server.step(message('heartbeatResponse', { term: 2, round: 1 }))).toEqual([]);
  });

  test('a new commit index is sent at once', () => {
    const server = leading();
    proposeInOneTurn(server, 'x');
    const out = ofType(server.step(message('appendResponse', { term: 2, index: 3 })), 'append');
    expect(out).toMatchObject([
      { to: 'b', prevIndex: 3, entries: [], commit: 3 },
      { to: 'c', prevIndex: 3, entries: [], commit: 3 },
    ]);
  });

  test('during a write of the leader a new commit index is sent with the next append', () => {
    const server = leading();
    proposeInOneTurn(server, 'x');
    server.promptDisk = false;
    proposeInOneTurn(server, 'y');
    expect(server.step(message('appendResponse', { term: 2, index: 3 }))).toEqual([]);
    expect(server.status.commit).toBe(3);
    expect(ofType(server.flush(1), 'append')).toMatchObject([
      { to: 'b', entries: [], commit: 3 },
      { to: 'c', entries: [], commit: 3 },
    ]);
  });

  test('an unreachable follower is probed, and replicates again when it responds, also without new entries', () => {
    const server = leading();
    server.core.unreachable('b');
    expect(ranges(server.drain())).toEqual([[2]]);
    server.core.unreachable('b');
    expect(server.drain()).toEqual([]);
    proposeInOneTurn(server, 'x');
    expect(progressOf(server)).toMatchObject({ state: 'probe', match: 2, next: 3 });
    expect(ranges(server.step(message('heartbeatResponse', { term: 2, round: 1 })))).toEqual([[3, 3]]);
    server.step(message('appendResponse', { term: 2, index: 3 }));
    expect(progressOf(server)).toMatchObject({ state: 'replicate', match: 3 });
  });

  test('a delayed rejection after the acknowledgement has no effect', () => {
    const server = leading();
    server.step(message('appendResponse', { term: 2, rejected: true, index: 1, hintIndex: 0, hintTerm: 0 }));
    expect(progressOf(server)).toMatchObject({ state: 'replicate', match: 2, next: 3 });
  });
});

describe('heartbeats', () => {
  test('are sent to all peers in sorted order, with a commit index that the peer has acknowledged', () => {
    const server = leader({ log: [1], voters: ['a', 'c', 'b'], learners: ['d'] });
    acknowledgeAll(server, 2, ['c']);
    expect(server.tick()).toMatchObject([
      { type: 'heartbeat', to: 'b', commit: 0, round: 1 },
      { type: 'heartbeat', to: 'c', commit: 2, round: 1 },
      { type: 'heartbeat', to: 'd', commit: 0, round: 1 },
    ]);
  });

  test('are sent at the configured interval', () => {
    const server = leader({ log: [1], config: { electionTicks: 10, heartbeatTicks: 3 } });
    const ticks = [1, 2, 3, 4, 5, 6].map(() => ofType(server.tick(), 'heartbeat').length);
    expect(ticks).toEqual([0, 0, 2, 0, 0, 2]);
  });
});

describe('snapshot', () => {
  /** A leader that has compacted entries that `b` needs. */
  function compacted(start: SingleStart = {}) {
    const server = leading({ log: [1, 1, 1], ...start });
    server.compact();
    server.core.unreachable('b');
    server.drain();
    return server;
  }

  const refusal = { term: 2, rejected: true, index: 4, hintIndex: 1, hintTerm: 1 };

  /** `b` is a new, empty server. */
  function behindSnapshot() {
    const server = leader({ log: [1, 1, 1], commit: 3 });
    acknowledgeAll(server, 4, ['c']);
    server.compact();
    const out = server.step(message('appendResponse', { ...refusal, index: 3 }));
    return { server, offers: ofType(out, 'snapshot') };
  }

  test('is offered to a follower that needs compacted entries, which then gets nothing else', () => {
    const { server, offers } = behindSnapshot();
    expect(offers).toMatchObject([{ to: 'b', meta: { index: 4, term: 2 } }]);
    expect(progressOf(server).state).toBe('snapshot');
    expect(ranges(proposeInOneTurn(server, 'x'))).toEqual([]);
    expect(ranges(server.tick().concat(server.step(message('heartbeatResponse', { term: 2 }))))).toEqual([]);
  });

  test('its acknowledgement ends the snapshot state, also without new entries (etcd-io/etcd#10308)', () => {
    const { server } = behindSnapshot();
    server.step(message('appendResponse', { term: 2, index: 4 }));
    expect(progressOf(server)).toMatchObject({ state: 'replicate', match: 4, next: 5 });
  });

  test('an acknowledgement that reaches the first stored entry ends the snapshot state', () => {
    const server = leader({ log: [1, 1, 1], commit: 3 });
    acknowledgeAll(server, 4, ['c']);
    server.compact(2);
    server.step(message('appendResponse', { ...refusal, index: 3, hintIndex: 0, hintTerm: 0 }));
    expect(progressOf(server).state).toBe('snapshot');
    server.step(message('appendResponse', { term: 2, index: 1 }));
    expect(progressOf(server).state).toBe('snapshot');
    expect(ranges(server.step(message('appendResponse', { term: 2, index: 2 })))).toEqual([[3, 4]]);
    expect(progressOf(server).state).toBe('replicate');
  });

  test('the offer is repeated after each election timeout, and replaced by the newest snapshot when it takes too long', () => {
    const { server } = behindSnapshot();
    const offered: number[] = [];
    const alive = (from: string) => message('heartbeatResponse', { term: 2, from });
    for (let tick = 1; tick <= 600; tick++) {
      const out = server.tick();
      for (const from of ['b', 'c']) out.push(...server.step(alive(from)));
      offered.push(...ofType(out, 'snapshot').map(({ meta }) => meta.index));
      if (tick === 300) {
        proposeInOneTurn(server, 'x');
        acknowledgeAll(server, 5, ['c']);
        server.compact();
      }
    }
    expect(offered).toEqual([...Array(59).fill(4), 5]);
  });

  test('after a failure it is offered again when the follower responds', () => {
    const { server } = behindSnapshot();
    server.core.snapshotSent('b', false);
    expect(server.drain()).toEqual([]);
    expect(ofType(server.step(message('heartbeatResponse', { term: 2 })), 'snapshot')).toHaveLength(1);
  });

  test('after it was sent, the follower has time to install it; the acknowledgement ends the snapshot state', () => {
    const { server } = behindSnapshot();
    server.core.snapshotSent('b', true);
    expect(server.tick().concat(server.step(message('heartbeatResponse', { term: 2 })))).toHaveLength(2);
    expect(progressOf(server).state).toBe('snapshot');
    server.step(message('appendResponse', { term: 2, index: 4 }));
    expect(progressOf(server).state).toBe('replicate');
  });

  test('is not offered to an inactive follower', () => {
    const { server } = behindSnapshot();
    server.step(message('appendResponse', { term: 2, index: 4 }));
    for (let tick = 0; tick < 10; tick++) {
      server.tick();
      server.step(message('heartbeatResponse', { term: 2, from: 'c' }));
    }
    proposeInOneTurn(server, 'x', 'y');
    acknowledgeAll(server, 6, ['c']);
    server.compact();
    server.core.unreachable('b');
    expect(ofType(server.drain(), 'snapshot')).toEqual([]);
  });

  test('the log can be compacted while the window of a slow follower is full (etcd-io/raft#31)', () => {
    const server = leading({ config: { inflightMax: 1 } });
    proposeInOneTurn(server, 'x');
    proposeInOneTurn(server, 'y');
    acknowledgeAll(server, 4, ['c']);
    server.compact();
    server.tick();
    expect(ofType(server.step(message('heartbeatResponse', { term: 2 })), 'snapshot')).toHaveLength(1);
    expect(compacted().status.role).toBe('leader');
  });
});

test('a response from before a removal is ignored (tikv/raft-rs#571)', () => {
  const server = leading();
  const [append] = ofType(proposeInOneTurn(server, 'x'), 'append');
  expect(append!.session).toBe(0);
  server.step(message('appendResponse', { term: 2, index: 3, session: 7 }));
  expect(progressOf(server).match).toBe(2);
  server.step(message('appendResponse', { term: 2, index: 3, session: 0 }));
  expect(progressOf(server).match).toBe(3);
});

test('a follower returns the session of the append', () => {
  const [answer] = follower().step(message('append', { session: 12 }));
  expect(answer).toMatchObject({ session: 12 });
});
