/**
 * The URLs that a remote agent tries: first those that the servers have sent, and then always `remote.urls`.
 */
import { isDeepStrictEqual } from 'node:util';
import { hashOfUrls } from '../../../proto/remote/ping.ts';
import type { Random, StoredValue } from '../../../proto/runtime/host.ts';

export class ServerUrls {
  readonly #configured: readonly string[];
  readonly #sent: StoredValue<readonly string[]>;
  readonly #random: Random;
  /** The URLs that have not had their turn yet. */
  #untried: string[] = [];

  /** `sent` keeps the URLs of the servers across a restart. */
  constructor(configured: readonly string[], sent: StoredValue<readonly string[]>, random: Random) {
    this.#configured = configured;
    this.#sent = sent;
    this.#random = random;
  }

  get hash(): number {
    return hashOfUrls(this.#sent.read() ?? []);
  }

  all(): readonly string[] {
    return [...new Set([...(this.#sent.read() ?? []), ...this.#configured])];
  }

  /** Replaces the URLs that the servers have sent earlier. */
  replace(urls: readonly string[]): void {
    if (!isDeepStrictEqual(urls, this.#sent.read())) this.#sent.write(urls);
  }

  /**
   * Begins a new order, which is random so that the agents spread over the servers. `avoided` comes last
   * among its kind.
   */
  shuffle(avoided?: string): void {
    const shuffled = (urls: readonly string[]) =>
      urls
        .map((url) => ({ url, key: url === avoided ? 1 : this.#random.unit() }))
        .sort((one, other) => one.key - other.key)
        .map(({ url }) => url);
    this.#untried = [...new Set([...shuffled(this.#sent.read() ?? []), ...shuffled(this.#configured)])];
  }

  /** Returns the URL for the next attempt. */
  next(): string {
    if (this.#untried.length === 0) this.shuffle();
    return this.#untried.shift()!;
  }
}
