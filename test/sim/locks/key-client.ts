/**
 * A client that reads and writes keys, alone and in transactions. Its conditions use the indexes that it has
 * last seen.
 */
import type { KeyOperation, KeyRow } from '../../../proto/rpc/rpc.ts';
import { dataKeys, orNull, randomQuery, StoreClient } from './store-client.ts';

const writeVerbs = ['set', 'set', 'set', 'set', 'cas', 'cas', 'delete', 'delete-cas', 'delete-tree'];
const readVerbs = ['get', 'get-tree', 'get-tree', 'check-index', 'check-not-exists'];

export class KeyClient extends StoreClient {
  readonly #indexes = new Map<string, number>();

  sendTo(site: string): void {
    if (this.isStopped) return;
    this.background(() => this.#send(site));
    this.background(() => this.query({ of: 'tree', key: '', separator: '' }, 'default', site));
  }

  /** Does not wait for the answer, so that a server without answers does not stop the load on the others. */
  protected async round(): Promise<void> {
    this.background(() => this.#send());
    await this.pause(0, 800);
  }

  async #send(site?: string): Promise<void> {
    const rows = await (this.random.chance(0.5) ? this.#write(site) : this.#read(site));
    for (const { key, modifyIndex } of rows ?? []) this.#indexes.set(key, modifyIndex);
  }

  async #write(site?: string): Promise<readonly KeyRow[] | undefined> {
    const others = this.random.chance(0.5) ? this.#operations([...writeVerbs, ...readVerbs], 4) : [];
    const operations = this.random.shuffle([...this.#operations(writeVerbs, 1), ...others]);
    return (await this.write(operations, site))?.results;
  }

  async #read(site?: string): Promise<readonly KeyRow[] | null> {
    const { keys } = this.observer;
    const mode = this.random.pick(['default', 'default', 'consistent', 'consistent', 'stale'] as const);
    if (this.random.chance(0.7)) return this.query(randomQuery(this.random), mode, site);
    const since = mode === 'stale' ? 0 : keys.version;
    const operations = this.#operations(readVerbs, 3);
    const params = { operations, mode, maxStaleMs: null };
    const answer = await orNull(this.rpc(site).call('kv.read', params, this.callOptions()));
    if (answer === null) return null;
    keys.transactionRead(since, operations, answer);
    this.observer.count('read-only transactions');
    return answer.results;
  }

  #operations(verbs: readonly string[], countMax: number): KeyOperation[] {
    return Array.from({ length: this.random.int(1, countMax + 1) }, () => {
      const verb = this.random.pick(verbs);
      const key = this.random.pick(verb.endsWith('tree') ? ['a', 'a/', 'b/', 'b/1'] : dataKeys);
      return this.operation(verb, key, {
        index: this.random.chance(0.2) ? 0 : (this.#indexes.get(key) ?? 0),
      });
    });
  }
}
