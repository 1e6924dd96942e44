/**
 * All servers must compute the same result and events for each entry, and the same state. The state is
 * compared regularly.
 */
import type { ServerId } from '../../../proto/raft/raft.ts';
import type { Applied, Fsm } from '../../../server/state/fsm/fsm.ts';
import { encodeState, viewState } from '../../../server/state/fsm/snapshot.ts';
import { emptyLogHash, mixBytes, mixText } from './log-hash.ts';
import type { Violations } from './violations.ts';

export class StateChecker {
  readonly #violations: Violations;
  readonly #every: number;
  readonly #effects = new Map<number, number>();
  readonly #states = new Map<number, number>();

  /** `every`: number of entries between two comparisons of the state. */
  constructor(violations: Violations, every: number) {
    this.#violations = violations;
    this.#every = every;
  }

  applied(server: ServerId, index: number, { result, events, trimmedTo }: Applied, fsm: Fsm): void {
    let effect = mixText(emptyLogHash, JSON.stringify(result));
    for (const event of events) effect = mixText(effect, JSON.stringify(event));
    this.#compare(this.#effects, server, index, mixText(effect, String(trimmedTo)), 'result');
    if (index % this.#every === 0) this.compareState(server, fsm);
  }

  compareState(server: ServerId, fsm: Fsm): void {
    this.#compare(this.#states, server, fsm.state.index, hashOfState(fsm), 'state');
  }

  #compare(known: Map<number, number>, server: ServerId, index: number, hash: number, what: string): void {
    const other = known.get(index);
    if (other === undefined) known.set(index, hash);
    else {
      this.#violations.check(
        other === hash,
        'state machine safety',
        () => `${server} at entry ${index}: its ${what} differs from that of another server`,
      );
    }
  }
}

export function hashOfState(fsm: Fsm): number {
  let hash = emptyLogHash;
  for (const piece of encodeState(viewState(fsm.state))) hash = mixBytes(hash, piece);
  return hash;
}
