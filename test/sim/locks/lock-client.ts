/**
 * A client that contends for locks. Each round has a new session, which it destroys or leaves to expire, with
 * or without a lock.
 */
import type { SessionDraft } from '../../../proto/rpc/rpc.ts';
import type { Holding } from '../checkers/lock-holders.ts';
import { dataKeys, lockKeys, orNull, StoreClient } from './store-client.ts';

interface OwnSession {
  readonly id: string;
  readonly ttlMs: number;
  /** The client was told so. */
  hasEnded: boolean;
  holding: Holding | null;
}

export class LockClient extends StoreClient {
  /** Also those that the client has stopped using. */
  readonly #sessions: OwnSession[] = [];
  #isBusy = false;

  /** False when its last round is over. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  sendTo(site: string): void {
    if (this.isStopped) return;
    for (const session of this.#sessions.slice(-3)) this.background(() => this.#renew(session, site));
  }

  /** Resolves when a new session has got the lock and was destroyed. */
  async acquireOnce(key: string): Promise<void> {
    const draft = { ...this.#draft(), nodeChecks: [], ttlMs: 0 };
    let session = await this.#create(draft);
    while (session?.holding == null) {
      await this.pause(200, 300);
      session ??= await this.#create(draft);
      if (session !== null) await this.#acquire(session, key);
    }
    await this.#destroy(session);
  }

  protected async round(): Promise<void> {
    await this.pause(0, 500);
    if (this.isStopped) return;
    this.#isBusy = true;
    const session = await this.#create(this.#draft());
    if (session !== null) await this.#use(session);
    this.#isBusy = false;
  }

  #draft(): SessionDraft {
    const { random } = this;
    const nodeChecks = random.pick([[], [], ['serfHealth'], ['serfHealth', 'check-0']]);
    const ttlMs = nodeChecks.length > 0 && random.chance(0.5) ? 0 : random.pick([500, 1_000, 2_000]);
    return {
      name: this.name,
      node: random.pick(this.cluster.system.clients).name,
      lockDelayNs: random.pick([0, 0, 500, 1_500, 4_000]) * 1e6,
      behavior: random.pick(['release', 'delete'] as const),
      ttl: `${ttlMs}ms`,
      ttlMs,
      nodeChecks,
      serviceChecks: [],
    };
  }

  async #create(draft: SessionDraft): Promise<OwnSession | null> {
    const sentMs = this.nowMs;
    const answer = await orNull(this.rpc().call('session.create', draft, this.callOptions()));
    if (answer === null) return null;
    this.observer.sessions.renewed(answer.id, sentMs);
    const session = { id: answer.id, ttlMs: draft.ttlMs, hasEnded: false, holding: null };
    this.#sessions.push(session);
    return session;
  }

  async #use(session: OwnSession): Promise<void> {
    const { random } = this;
    const key = random.pick(lockKeys);
    let isUsed = true;
    this.background(async () => {
      while (isUsed && session.ttlMs > 0 && !session.hasEnded) {
        this.background(() => this.#renew(session));
        await this.pause(session.ttlMs / 4, session.ttlMs);
      }
    });
    const isOver = (endMs: number) => session.hasEnded || this.isStopped || this.nowMs >= endMs;
    for (
      const endMs = this.nowMs + 5_000;
      session.holding === null && !isOver(endMs);
      await this.pause(20, 400)
    )
      await this.#acquire(session, key);
    for (const endMs = this.nowMs + random.between(0, 2_000); session.holding !== null && !isOver(endMs);)
      await this.#work(session, key);
    isUsed = false;
    await this.#finish(session, key);
  }

  async #acquire(session: OwnSession, key: string): Promise<void> {
    const answer = await this.write([this.operation('lock', key, { session: session.id })]);
    const [row] = answer?.results ?? [];
    if (row === undefined || session.hasEnded) return;
    session.holding = {
      key,
      session: session.id,
      token: row.modifyIndex,
      fromMs: this.nowMs,
      untilMs: Infinity,
    };
    this.observer.holdings.push(session.holding);
    this.observer.count('locks acquired');
  }

  /**
   * Writes only while it has the lock, as Vault does. It also locks keys that other clients write and delete.
   */
  async #work(session: OwnSession, key: string): Promise<void> {
    const own = { session: session.id };
    const change = this.operation(
      this.random.pick(['set', 'lock', 'unlock']),
      this.random.pick(dataKeys),
      own,
    );
    const answer = await this.write([this.operation('check-session', key, own), change]);
    if (answer?.errors[0]?.at === 0) this.#stopHolding(session);
    await this.pause(100, 600);
  }

  /**
   * The session is not used again: a release with an unknown outcome could take effect after its next
   * acquire.
   */
  async #finish(session: OwnSession, key: string): Promise<void> {
    const { random } = this;
    if (random.chance(0.4)) {
      this.#stopHolding(session);
      await this.write([this.operation('unlock', key, { session: session.id })]);
    }
    if (session.ttlMs === 0 || random.chance(0.3)) return this.#destroy(session);
    if (random.chance(0.3) || this.isStopped) return;
    // One more renewal, which arrives at about the time of the expiry.
    const leftMs = this.observer.sessions.get(session.id).renewedMs + 2 * session.ttlMs - this.nowMs;
    if (leftMs <= 0) return;
    this.background(async () => {
      await this.pause(leftMs, leftMs + 250);
      await this.#renew(session);
    });
  }

  async #renew(session: OwnSession, site?: string): Promise<void> {
    const { id } = session;
    const sentMs = this.nowMs;
    const answer = await orNull(this.rpc(site).call('session.renew', { id }, this.callOptions()));
    if (answer === null) return;
    if (answer.session === null) this.#toldEnded(session);
    else this.observer.sessions.renewed(id, sentMs);
  }

  async #destroy(session: OwnSession): Promise<void> {
    const { id } = session;
    this.#stopHolding(session);
    this.observer.sessions.get(id).isDestroyed = true;
    while ((await orNull(this.rpc().call('session.destroy', { id }, this.callOptions()))) === null)
      await this.pause(50, 500);
    this.#toldEnded(session);
  }

  #toldEnded(session: OwnSession): void {
    this.observer.sessions.toldEnded(session.id);
    session.hasEnded = true;
    this.#stopHolding(session);
  }

  #stopHolding(session: OwnSession): void {
    if (session.holding !== null) session.holding.untilMs = this.nowMs;
    session.holding = null;
  }
}
