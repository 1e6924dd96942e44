/**
 * The requests of a subscriber about its cursor. A cursor stays new until a subscriber has handled the
 * problems that were open at its start. The servers store how many are left, so that the next subscriber
 * begins with them again, and so that they can warn about a program that fails from its first run.
 */
import type { AgentList } from './agent-list.ts';
import { CursorCommits } from './cursor-commits.ts';
import { RequestError } from './errors.ts';

export class Cursor {
  readonly commits: CursorCommits;
  readonly #agents: AgentList;
  readonly #path: string;
  readonly #warnAfter: string | undefined;
  /** Sent with each acknowledgement. */
  pendingProblems = 0;

  constructor(agents: AgentList, name: string, warnAfter: string | undefined) {
    this.#agents = agents;
    this.#path = `/v1/events/cursors/${encodeURIComponent(name)}`;
    this.#warnAfter = warnAfter;
    this.commits = new CursorCommits(
      (offset) => this.#put(offset),
      (message) => agents.report(message),
    );
  }

  /** Call this when the stream has got the cursor at `offset`. Returns whether the cursor is new. */
  async takeOver(offset: number): Promise<boolean> {
    try {
      const cursor = await this.#orUseNextAgent(this.#agents.send('GET', this.#path));
      this.pendingProblems = Object(cursor).PendingProblems ?? 0;
    } catch (error) {
      if (error instanceof RequestError && error.isFinal && error.status === 404) return true;
      throw error;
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
