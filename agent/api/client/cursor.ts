/**
 * The requests of a subscriber about its cursor. A cursor stays new until a subscriber has handled the
 * problems that were open at its start. The servers store how many are left, so that the next subscriber
 * continues with those, and so that they can warn about a program that fails from its first run.
 */
import { durationText } from '../../../proto/time/duration.ts';
import type { AgentList } from './agent-list.ts';
import { CursorCommits } from './cursor-commits.ts';
import { RequestError } from './errors.ts';
import { pause } from './timers.ts';
import { Turn, turnMsMax } from './turn.ts';

/** Time between two questions for the leader, and the same after one has failed. */
const askLeaderMs = 10_000;
const askLeaderAgainMs = 3_000;

export class Cursor {
  readonly commits: CursorCommits;
  readonly turn: Turn = new Turn(() => this.#release());
  readonly #agents: AgentList;
  readonly #name: string;
  readonly #path: string;
  readonly #warnAfter: string | undefined;
  /** Closes the stream with which this subscriber has the cursor. */
  #connection: AbortController | undefined;
  /** Sent with each acknowledgement. */
  pendingProblems = 0;

  constructor(agents: AgentList, name: string, warnAfter: string | undefined) {
    this.#agents = agents;
    this.#name = name;
    this.#path = `/v1/events/cursors/${encodeURIComponent(name)}`;
    this.#warnAfter = warnAfter;
    this.commits = new CursorCommits(
      (offset) => this.#put(offset),
      (message) => agents.report(message),
    );
  }

  /** Whether another subscriber may have taken over, so that received records must be requested again. */
  get mayBeLost(): boolean {
    return this.#connection?.signal.aborted || this.commits.wasPaused;
  }

  /** Call this for each new stream. `connection` is aborted if a turn takes too long. */
  holdWith(connection: AbortController): void {
    this.#connection = connection;
  }

  /** Call this before passing the record with this offset to the consumer. */
  beginTurn(offset: number): void {
    this.commits.deliver(offset);
    this.turn.begin();
  }

  /** Call this when the consumer asks for the next record, and has handled everything up to `offset`. */
  endTurn(offset: number): void {
    this.turn.end();
    this.commits.markHandled(offset);
  }

  /**
   * Reports while the servers have no leader, until `closed` aborts. An agent keeps a stream open during that
   * time, so it would look like a time without failures. Calls `onReturn` when an agent has a leader again.
   */
  async watchLeader(closed: AbortSignal, onReturn: () => void): Promise<void> {
    let hasFailed = false;
    for (;;) {
      await pause(hasFailed ? askLeaderAgainMs : askLeaderMs, closed);
      const error = closed.aborted ? undefined : await this.#askLeader(closed);
      if (closed.aborted) return;
      if (error !== undefined) this.#agents.useNext(error);
      else if (hasFailed) return onReturn();
      hasFailed = error !== undefined;
    }
  }

  /** Call this when the stream has got the cursor at `offset`. Returns whether the cursor is new. */
  async takeOver(offset: number): Promise<boolean> {
    try {
      const cursor = await this.#orUseNextAgent(this.#agents.send('GET', this.#path));
      this.pendingProblems = Object(cursor).PendingProblems ?? 0;
    } catch (error) {
      if (!(error instanceof RequestError && error.isFinal && error.status === 404)) throw error;
      this.pendingProblems = 0;
      return true;
    }
    this.commits.hold(offset);
    return this.pendingProblems > 0;
  }

  /** Stores how many open problems are left, and creates the cursor if necessary. */
  async store(offset: number, pendingProblems: number): Promise<void> {
    this.pendingProblems = pendingProblems;
    await this.#orUseNextAgent(this.#put(offset, this.#warnAfter));
    this.commits.hold(offset);
  }

  /** Returns the error, if any. Only the leader answers this request, and an agent waits out an election. */
  async #askLeader(signal: AbortSignal): Promise<unknown> {
    try {
      await this.#agents.send('GET', this.#path, undefined, signal);
    } catch (error) {
      if (!(error instanceof RequestError && error.isFinal)) return error;
    }
    return undefined;
  }

  /**
   * Closes the stream, so that a waiting subscriber gets the cursor. Without one, this subscriber gets it back
   * when it connects again after its turn.
   */
  #release(): void {
    if (this.#connection?.signal.aborted) return;
    this.commits.stop();
    this.#connection?.abort();
    this.#agents.warn(
      `one event has taken ${durationText(turnMsMax)}, so another subscriber may take over the cursor ${this.#name}`,
    );
  }

  /** The stream is not read during these requests, so they must notice themselves that its agent has failed. */
  #orUseNextAgent(response: Promise<unknown>): Promise<unknown> {
    return response.catch((error) => {
      if (!(error instanceof RequestError && error.isFinal)) this.#agents.useNext(error);
      throw error;
    });
  }

  #put(Offset: number, WarnAfter?: string): Promise<unknown> {
    return this.#agents.send('PUT', this.#path, { Offset, PendingProblems: this.pendingProblems, WarnAfter });
  }
}
