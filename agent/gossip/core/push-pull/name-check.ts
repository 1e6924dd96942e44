/**
 * Checks that no other agent uses this node's name before the response to a push/pull is merged. If the
 * response lists the name for an agent with a different data directory, that agent is probed. If it answers,
 * this agent must stop. If it does not answer, it has died and the cluster has not noticed yet, so the
 * push/pull is repeated until the cluster has. An enrolled agent only reports the conflict, because any
 * member can send such a response and answer the probe.
 */

import type { PushNodeState } from '../../../../proto/gossip/messages.ts';
import { formatAddress } from '../../../../proto/parse/address.ts';
import type { Endpoint } from '../../../../proto/runtime/host.ts';
import { Probe, type ProbeOptions } from '../detector/probe.ts';
import type { ConflictingNode } from '../gossip-event.ts';
import type { MemberRecord, MemberRecords } from '../members/node-records.ts';

export interface NameConflictCheckOptions extends Omit<ProbeOptions, 'target' | 'mode' | 'onDone'> {
  readonly records: MemberRecords;
  /** Repeats the push/pull. */
  readonly retry: (to: Endpoint) => void;
}

const retryMs = 2_000;
const retriesMax = 30;

export class NameConflictCheck {
  readonly #options: NameConflictCheckOptions;
  #retries = 0;
  #retrying = false;

  constructor(options: NameConflictCheckOptions) {
    this.#options = options;
  }

  /**
   * Checks the node states from a push/pull for a name conflict. `onDone` receives the nodes to merge, or the
   * reason why nothing may be merged.
   */
  check(
    from: Endpoint,
    nodes: readonly PushNodeState[],
    onDone: (nodes: readonly PushNodeState[], error: string | null) => void,
  ): void {
    const other = this.#findConflict(nodes);
    if (other === undefined) {
      this.#retries = 0;
      onDone(nodes, null);
      return;
    }
    new Probe({
      ...this.#options,
      target: other,
      mode: 'final',
      onDone: ({ answered }) => {
        if (answered && !this.#options.config.isEnrolled) {
          onDone([], this.#giveUp(other));
          return;
        }
        if (answered) this.#options.onEvent({ kind: 'name-conflict', other: conflictingNode(other) });
        else this.#scheduleRetry(from);
        const rest = nodes.filter(({ name }) => name !== other.name);
        onDone(rest, null);
      },
    });
  }

  #findConflict(nodes: readonly PushNodeState[]): MemberRecord | undefined {
    const { localNode, records } = this.#options;
    const entry = nodes.find(
      ({ name, state }) => name === localNode.name && (state === 'alive' || state === 'suspect'),
    );
    if (entry === undefined || localNode.record.sameAddress(entry)) return undefined;
    const other = records.intern({ ...entry, node: entry.name });
    // An entry with the same data directory is this agent under its previous address. That is no conflict,
    // and this agent will refute the entry.
    return other === undefined || other.hasSameOwner(localNode.record) ? undefined : other;
  }

  #giveUp(other: MemberRecord): string {
    const { counters, localNode, onEvent, sender } = this.#options;
    const address = formatAddress(other.endpoint);
    counters.add('names_taken');
    // Announce this node only to the other agent, so that its log also shows that a second host has the same
    // name.
    sender.sendToMember(other, localNode.aliveMessage());
    onEvent({ kind: 'name-taken', other: conflictingNode(other) });
    return `the node name "${other.name}" is used by a live member at ${address}`;
  }

  #scheduleRetry(from: Endpoint): void {
    if (this.#retrying || this.#retries >= retriesMax) return;
    this.#retrying = true;
    this.#retries += 1;
    this.#options.timers.after(retryMs, () => {
      this.#retrying = false;
      this.#options.retry(from);
    });
  }
}

function conflictingNode({ name, endpoint, id }: MemberRecord): ConflictingNode {
  return { name, address: formatAddress(endpoint), id };
}
