/**
 * The secret values that an agent removes from its output. They include the secrets in its configuration and
 * those that it receives while running, such as a new gossip key or a token set over the HTTP API.
 */

export class KnownSecrets {
  readonly #sources: Array<() => readonly string[]> = [];
  #lists: ReadonlyArray<readonly string[]> = [];
  #all: readonly string[] = [];

  /** Adds a source of secrets. It is called on every call of `current`, so it must be fast. */
  add(source: () => readonly string[]): void {
    this.#sources.push(source);
  }

  /**
   * Returns all known secrets. It returns the same array until a secret changes, so that callers can cache
   * what they compute from it.
   */
  readonly current = (): readonly string[] => {
    const lists = this.#sources.map((source) => source());
    if (!lists.every((list, at) => isSameList(list, this.#lists[at]))) {
      this.#lists = lists;
      this.#all = [...new Set(lists.flat())].filter((secret) => secret !== '');
    }
    return this.#all;
  };
}

/**
 * Much faster than `isDeepStrictEqual`, which matters because every run of a check asks for the secrets
 * twice.
 */
function isSameList(list: readonly string[], other: readonly string[] | undefined): boolean {
  return (
    list === other || (list.length === other?.length && list.every((secret, at) => secret === other[at]))
  );
}
