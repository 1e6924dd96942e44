/**
 * The secrets that an agent hides by their value: those of its configuration, and those that it gets while it runs, such as a new
 * gossip key or a token that was set over the HTTP API.
 */
import { isDeepStrictEqual } from 'node:util';

export class KnownSecrets {
  readonly #sources: Array<() => readonly string[]> = [];
  #lists: ReadonlyArray<readonly string[]> = [];
  #all: readonly string[] = [];

  /** `source` is asked for each use, so it must be fast. */
  add(source: () => readonly string[]): void {
    this.#sources.push(source);
  }

  /** Returns the same array until a secret changes, so that callers can keep what they have computed from it. */
  readonly current = (): readonly string[] => {
    const lists = this.#sources.map((source) => source());
    if (!isDeepStrictEqual(lists, this.#lists)) {
      this.#lists = lists;
      this.#all = [...new Set(lists.flat())].filter((secret) => secret !== '');
    }
    return this.#all;
  };
}
