/**
 * Lets every server verify that an enrolled agent leaves. An agent that stops while there is no leader can tell only gossip, where any
 * member can forge that message. So each server pings the agent, which runs for one more second, and keeps the answer for the next leader.
 */
import { isExpected } from '../../proto/errors.ts';
import { isEnrolledAgent, verifiedAddress } from '../enrollment/verified-address.ts';
import type { GossipMember } from '../gossip-view.ts';
import type { LivenessContext } from './context.ts';

type Ports = Pick<LivenessContext, 'gossip' | 'state'>;

/** With more confirmed leaves, the oldest is dropped. */
const leavesMax = 10_000;

export class ConfirmedLeaves {
  readonly #ports: Ports;
  /** By node name, oldest first: the `life` of the node's row when its agent answered that it leaves. */
  readonly #lives = new Map<string, number>();
  readonly #pinging = new Set<string>();

  /** Follows gossip until gossip stops. */
  constructor(ports: Ports) {
    this.#ports = ports;
    ports.gossip.onChange(({ member }) => void this.#onChange(member));
  }

  /** Whether the agent has answered this server that it leaves, and has not returned since. */
  has(node: string): boolean {
    return this.#lives.has(node) && this.#lives.get(node) === this.#ports.state().catalog.node(node)?.life;
  }

  async #onChange({ name, state }: GossipMember): Promise<void> {
    if ((state !== 'left' && !this.has(name)) || this.#pinging.has(name)) return;
    const row = this.#ports.state().catalog.node(name);
    if (!isEnrolledAgent(row) || row.state !== 'alive') return;
    this.#pinging.add(name);
    const result = await this.#ports.gossip.ping(name, verifiedAddress(row)).catch((error: unknown) => {
      if (!isExpected(error)) throw error;
    });
    this.#pinging.delete(name);
    if (result === 'answered' || result === 'left') this.#lives.delete(name);
    if (result === 'left') this.#lives.set(name, row.life);
    const [oldest] = this.#lives.keys();
    if (this.#lives.size > leavesMax) this.#lives.delete(oldest!);
  }
}
