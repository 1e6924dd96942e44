/**
 * Decides which reports of a client agent the leader uses in a cluster with access control. About another
 * node, a client agent may say only that its own probes have failed, which the servers then verify. A false
 * "alive" or "left" would delay or hide a real failure.
 */

import { formatAddress } from '../../../proto/parse/address.ts';
import type { Observation } from '../../../proto/rpc/rpc.ts';
import type { GossipDetails } from '../../../proto/schema/failure.ts';
import { type FailureEvidence, gossipEvidence } from '../../../proto/schema/failure.ts';
import { parseUntrusted } from '../../../proto/schema/parse-untrusted.ts';
import type { LivenessContext } from './context.ts';

/**
 * Each report makes all servers ping a node, so the leader uses at most `reportsMax` reports of one agent in
 * each period.
 */
const reportsMax = 1_000;
const periodMs = 30_000;
/**
 * For how long after an election agents deliver the reports that have waited for a leader, and how long
 * before the loss of the last leader such a failure can have begun. Any other old report would only give a
 * failure a false time.
 */
const lateMsMax = 60_000;
/** Maximum length of the evidence as JSON. Real evidence has about 1,500 characters. */
const evidenceLengthMax = 8_192;

export class ClientReports {
  readonly #context: LivenessContext;
  readonly #electedMs: number;
  /** The number of reports since `#periodStartMs`, by the name of the agent. */
  readonly #counts = new Map<string, number>();
  #periodStartMs: number;

  constructor(context: LivenessContext) {
    this.#context = context;
    this.#electedMs = context.clock.nowMs();
    this.#periodStartMs = this.#electedMs;
  }

  /**
   * Returns the part of the report that the leader may use, or null. The caller has verified the name in
   * `observer`.
   */
  admit(report: Observation): Observation | null {
    const { node, observer, state, fromAgoMs } = report;
    if (this.#context.state().catalog.node(observer) === undefined) return null;
    // Reports about the agent itself are counted separately, so that its leave counts even during a mass
    // failure.
    if (node === observer) return this.#count(`own ${observer}`) ? report : null;
    const isOfProbe = state === 'failed' || state === 'unreachable';
    if (!isOfProbe || !this.#isAgeCredible(fromAgoMs) || !this.#count(`other ${observer}`)) return null;
    return { ...report, evidence: this.#evidenceOf(report) };
  }

  /** Counts a report, and returns whether it is within the limit. */
  #count(key: string): boolean {
    const nowMs = this.#context.clock.nowMs();
    if (nowMs - this.#periodStartMs >= periodMs) {
      this.#periodStartMs = nowMs;
      this.#counts.clear();
    }
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    return count <= reportsMax;
  }

  #isAgeCredible(agoMs: number): boolean {
    const { clock, state, isElectionLogged } = this.#context;
    const leadingMs = clock.nowMs() - this.#electedMs;
    if (agoMs <= leadingMs || !isElectionLogged()) return true;
    if (leadingMs > lateMsMax) return false;
    const electedWallMs = clock.wallMs() - leadingMs;
    const period = state().leaderless.find(([, untilWallMs]) => untilWallMs >= electedWallMs - lateMsMax);
    return clock.wallMs() - agoMs >= (period?.[0] ?? electedWallMs) - lateMsMax;
  }

  /**
   * The address and the witnesses appear in the notification about the other node, so they must not be free
   * text. With null, the failure gets the evidence of the servers' own pings.
   */
  #evidenceOf({ node, evidence }: Observation): FailureEvidence | null {
    if (evidence === null || JSON.stringify(evidence).length > evidenceLengthMax) return null;
    const { catalog } = this.#context.state();
    const given = parseUntrusted(gossipEvidence, evidence).data;
    if (given === undefined) return null;
    const port = Number(/:(\d{1,5})$/.exec(given.Address)?.[1] ?? 0);
    const address = formatAddress({ host: catalog.node(node)?.address ?? '', port });
    if (given.Address !== '' && given.Address !== address) return null;
    const isNode = (name: string) => catalog.node(name) !== undefined;
    const Witnesses = [...new Set(given.Witnesses)].filter(isNode);
    const Gossip = given.Gossip && hasNoFreeText(given.Gossip, address, isNode) ? given.Gossip : null;
    return { ...given, Detail: '', Witnesses, Gossip };
  }
}

/**
 * Whether the details, which `rollcall why` and the web page show, consist of times, node names, the node's
 * address and short results.
 */
function hasNoFreeText(details: GossipDetails, address: string, isNode: (name: string) => boolean): boolean {
  const probes = [details.FirstProbe, details.LastProbe].filter((probe) => probe !== null);
  const helpers = probes.flatMap(({ Helpers }) => Helpers);
  const times = [details.SuspectedAt, details.FailedAt, ...probes.map(({ At }) => At)];
  const names = [
    details.SuspectedBy,
    ...details.Confirmations.map(({ From }) => From),
    ...helpers.map(({ Name }) => Name),
  ];
  const results = [...probes.map(({ Tcp }) => Tcp), ...helpers.map(({ Result }) => Result)];
  return (
    times.every((time) => new Date(time).toJSON() === time) &&
    names.every(isNode) &&
    results.every((result) => /^[a-z ]{0,16}$/.test(result)) &&
    probes.every(({ Address }) => Address === address)
  );
}
