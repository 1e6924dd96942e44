/** A gossip view that the test controls, and a silent logger. */

import type { Observation } from '../../proto/rpc/rpc.ts';
import type { Logger } from '../../proto/runtime/logger.ts';
import type { PingResult } from '../../proto/schema/member-report.ts';
import type { GossipChange, GossipMember, GossipView } from '../../server/gossip-view.ts';

export const silent: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
};

export class FakeGossip implements GossipView {
  readonly #members = new Map<string, GossipMember>();
  readonly #listeners = new Set<(change: GossipChange) => void>();

  members(): readonly GossipMember[] {
    return [...this.#members.values()];
  }

  member(name: string): GossipMember | undefined {
    return this.#members.get(name);
  }

  /** Reports that other members return to a query. */
  reports: readonly Observation[] = [];

  async ask(names: readonly string[]): Promise<readonly Observation[]> {
    return this.reports.filter(({ node }) => names.includes(node));
  }

  onChange(listener: (change: GossipChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async ping(name: string): Promise<PingResult> {
    return this.#members.get(name)?.state === 'alive' ? 'answered' : 'refused';
  }

  async join(): Promise<void> {}

  probe(): void {}

  onStallHint(): () => void {
    return () => {};
  }

  /** Adds or changes a member. By default, a new one is an alive client agent. */
  setMember(name: string, fields: Partial<GossipMember> = {}, evidence: unknown = null): void {
    const member: GossipMember = {
      name,
      id: `id-${name}`,
      host: '10.0.0.1',
      port: 8301,
      datacenter: 'dc1',
      state: 'alive',
      incarnation: 1,
      // Later than every time that a test uses.
      sinceWallMs: Number.MAX_SAFE_INTEGER,
      server: null,
      ...this.#members.get(name),
      ...fields,
    };
    this.#members.set(name, member);
    for (const listener of this.#listeners) listener({ member, evidence });
  }

  forget(name: string): void {
    this.#members.delete(name);
  }
}
