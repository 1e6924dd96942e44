/**
 * Prints a run of the Raft core line by line. To rewrite the file after a change:
 * `npx vitest run -u test/server/raft/core/transcript`
 */
import { expect, test } from 'vitest';
import type { Entry, RaftMessage, ServerId } from '../../../../proto/raft/raft.ts';
import type { Ready, Write } from '../../../../server/raft/core/ready.ts';
import { Cluster, type TestServer, textOf } from './harness.ts';

const header = `\
A run of the Raft core with three servers: a, b and c.

  b -> a   is a message from b to a.
  tick     is the unit of time, 100 ms by default. Messages and disk writes take no time here.
  entry    is a numbered record in the log. Every server starts with entry 1, which names the three voters.
  term     is the number of an election. Each term has at most one leader.

A leader sends a heartbeat to every server in each tick. Only the first ones are shown.
`;

const seed = 13;

class Transcript {
  /** With this seed the random election timeouts differ enough for one candidate at a time. */
  readonly cluster = new Cluster(['a', 'b', 'c'], { seed });
  text = header;
  #ticks = 0;
  #printedTick = -1;
  #heartbeats = 0;
  readonly #termAndVote = new Map<ServerId, string>();

  constructor() {
    this.cluster.settle();
    for (const server of this.cluster.servers.values()) {
      server.watcher = {
        sent: (_, message) => this.#sent(message),
        took: (from, ready) => this.#took(from, ready),
      };
      const write = server.disk.write.bind(server.disk);
      server.disk.write = (each) => {
        write(each);
        const parts = [...this.#changedVote(server.id, each), ...each.entries.map(entryText)];
        this.line(`${server.id} writes ${parts.join(' and ')} to its disk`);
      };
    }
  }

  chapter(title: string, explanation: string): void {
    this.text += `\n\n${title}\n${'-'.repeat(title.length)}\n\n${explanation}\n`;
    this.#printedTick = -1;
  }

  runUntil(isDone: () => boolean): void {
    for (const start = this.#ticks; !isDone();) {
      expect(this.#ticks - start).toBeLessThan(100);
      this.#ticks++;
      this.cluster.run(1);
    }
  }

  line(text: string): void {
    if (this.#printedTick !== this.#ticks) this.text += `\ntick ${this.#ticks}\n`;
    this.#printedTick = this.#ticks;
    this.text += `  ${text}\n`;
  }

  #changedVote(id: ServerId, { hardState }: Write): string[] {
    if (hardState === null) return [];
    const text = `term ${hardState.term}${hardState.vote ? ` with its vote for ${hardState.vote}` : ''}`;
    const isNew = this.#termAndVote.get(id) !== text;
    this.#termAndVote.set(id, text);
    return isNew ? [text] : [];
  }

  #sent(message: RaftMessage): void {
    // One round has two heartbeats and two responses.
    if (message.type.startsWith('heartbeat') && ++this.#heartbeats > 4) return;
    const isLost = this.cluster.down.has(message.to);
    this.line(`${message.from} -> ${message.to}   ${messageText(message)}${isLost ? ' (lost)' : ''}`);
  }

  #took({ id, status }: TestServer, { softState, committed }: Ready): void {
    if (softState?.role === 'preCandidate') {
      this.line(`${id} has had no leader for an election timeout and asks whether it could win an election`);
    } else if (softState?.role === 'candidate') {
      this.line(`${id} starts an election in term ${softState.term} and votes for itself`);
    } else if (softState?.role === 'leader') {
      this.line(`${id} has a majority of the votes: it is the leader of term ${softState.term}`);
    } else if (softState?.leader) {
      this.line(`${id} follows ${softState.leader}, the leader of term ${softState.term}`);
    }
    for (const entry of committed) {
      const text = entryText(entry);
      const isLeader = status.role === 'leader';
      this.line(isLeader ? `a majority has ${text}: ${id} commits and applies it` : `${id} applies ${text}`);
    }
  }
}

function entryText({ index, term, kind, data }: Entry): string {
  const content = { command: `"${textOf(data)}"`, noop: 'empty', membership: 'the voters' }[kind];
  return `entry ${index} (term ${term}, ${content})`;
}

function messageText(message: RaftMessage): string {
  switch (message.type) {
    case 'vote': {
      const question = message.pre ? 'would you vote for me' : 'vote for me';
      return `${question} in term ${message.term}${message.pre ? '?' : '.'} My last entry is ${message.lastIndex} (term ${message.lastTerm})`;
    }
    case 'voteResponse':
      return message.granted ? 'yes' : 'no';
    case 'append': {
      const { prevIndex, entries, commit } = message;
      const committed = `All entries up to ${Math.min(commit, prevIndex + entries.length)} are committed`;
      if (entries.length === 0) return committed;
      return `append ${entries.map(entryText).join(' and ')} after entry ${prevIndex}. ${committed}`;
    }
    case 'appendResponse':
      return message.rejected
        ? `my entry ${message.index} differs`
        : `I have all entries up to ${message.index} on disk`;
    case 'heartbeat':
      return 'heartbeat';
    case 'heartbeatResponse':
      return 'heartbeat received';
    default:
      return message.type;
  }
}

test('a run of three servers is as in testdata/three-servers.txt', async () => {
  const transcript = new Transcript();
  const { cluster } = transcript;

  transcript.chapter(
    '1. The first election',
    `No server has a leader. The first one whose random election timeout ends becomes a candidate. It asks twice: the first
question (the pre-vote) changes nothing, so a server that was disconnected cannot disturb a working leader. The new leader
appends an empty entry, because it can only commit entries of its own term.`,
  );
  transcript.runUntil(() => cluster.leaders.length === 1);

  transcript.chapter(
    '2. A client writes x = 1',
    `The leader sends the entry to the other servers while it writes the entry itself. The entry is committed when two of the
three servers have it on disk. Then it cannot be lost any more, and every server applies it.`,
  );
  cluster.propose('x = 1');

  transcript.chapter(
    '3. The leader crashes',
    'The others elect a new leader. Only a server that has all committed entries can win, so x = 1 is not lost.',
  );
  const lost = cluster.leader.id;
  transcript.line(`${lost} crashes`);
  cluster.crash(lost);
  transcript.runUntil(() => cluster.leaders.length === 1);

  transcript.chapter('4. A client writes x = 2', 'Two of three servers are enough.');
  cluster.propose('x = 2');

  transcript.chapter(
    '5. The old leader comes back',
    'It follows the new leader and gets the entries that it has missed.',
  );
  transcript.line(`${lost} starts again and reads its log from disk`);
  cluster.restart(lost);
  transcript.runUntil(() => cluster.get(lost).applied === cluster.leader.applied);

  await expect(transcript.text).toMatchFileSnapshot('testdata/three-servers.txt');
});
