/**
 * Nodes that are alive in the catalog but unknown to the leader's gossip: they failed, left or were renamed before this server
 * started. The leader asks other members for their state.
 */

import type { Clock, Timer } from '../../proto/host.ts';
import type { NodeRow } from '../../proto/schema/catalog.ts';
import type { MemberReport } from '../../proto/schema/member-report.ts';
import { type GossipView, isUp } from '../gossip-view.ts';

export interface UnknownNodesPorts {
  readonly gossip: GossipView;
  readonly clock: Clock;
  /** Nodes that are alive in the catalog and run an agent. */
  alive(): readonly NodeRow[];
  /** The node has failed or left. `report` is null when no member knows the node. */
  onGone(row: NodeRow, report: MemberReport | null): void;
}

/** Interval between two queries to other members. */
const queryIntervalMs = 2_000;
/** Maximum number of nodes in one query. */
const nodesPerQuery = 64;

interface Missing {
  /** When this server noticed that it does not know the node. */
  sinceMs: number;
  /** Number of queries for this node. */
  queries: number;
}

export class UnknownNodes {
  readonly #ports: UnknownNodesPorts;
  readonly #timeoutMs: number;
  /** By name. */
  readonly #missing = new Map<string, Missing>();
  #timer: Timer | null = null;
  #isQuerying = false;
  #leads = false;

  /** `timeoutMs`: a node that no member knows for this time has failed. */
  constructor(ports: UnknownNodesPorts, timeoutMs: number) {
    this.#ports = ports;
    this.#timeoutMs = timeoutMs;
  }

  /** Checks now, and repeats it while there are unknown nodes and this server is the leader. */
  start(): void {
    this.#leads = true;
    if (!this.#isQuerying) void this.#check();
  }

  stop(): void {
    this.#leads = false;
    this.#timer?.cancel();
    this.#timer = null;
    this.#missing.clear();
  }

  async #check(): Promise<void> {
    const { clock, gossip } = this.#ports;
    this.#timer?.cancel();
    this.#timer = null;
    this.#updateMissing();
    if (this.#missing.size === 0) return;
    const inTurn = [...this.#missing].sort(([, a], [, b]) => a.queries - b.queries).slice(0, nodesPerQuery);
    for (const [, missing] of inTurn) missing.queries += 1;
    this.#isQuerying = true;
    const reports = await gossip.ask(inTurn.map(([name]) => name));
    this.#isQuerying = false;
    if (!this.#leads) return;
    for (const row of this.#rows()) this.#applyReports(row, reports);
    this.#timer = clock.after(queryIntervalMs, () => void this.#check());
  }

  #rows(): NodeRow[] {
    const { gossip, alive } = this.#ports;
    return alive().filter(({ name }) => gossip.member(name) === undefined);
  }

  #updateMissing(): void {
    const names = new Set(this.#rows().map(({ name }) => name));
    const sinceMs = this.#ports.clock.nowMs();
    for (const name of this.#missing.keys()) if (!names.has(name)) this.#missing.delete(name);
    for (const name of names) if (!this.#missing.has(name)) this.#missing.set(name, { sinceMs, queries: 0 });
  }

  #applyReports(row: NodeRow, reports: readonly MemberReport[]): void {
    const missing = this.#missing.get(row.name);
    if (missing === undefined) return;
    const nowMs = this.#ports.clock.nowMs();
    const known = reports.filter(({ name, id }) => name === row.name && id === row.id);
    // The earliest report.
    const [report] = known.sort((a, b) => b.agoMs - a.agoMs);
    // If another member reports it as alive, this server's gossip will learn of it soon.
    if (known.some(isUp)) missing.sinceMs = nowMs;
    else if (report !== undefined) this.#ports.onGone(row, report);
    else if (missing.queries > 0 && nowMs - missing.sinceMs >= this.#timeoutMs) this.#ports.onGone(row, null);
  }
}
