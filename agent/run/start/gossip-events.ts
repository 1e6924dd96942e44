/**
 * User events and queries between agents: what this agent sends and receives over gossip besides membership.
 */
import type { Clock } from '../../../proto/runtime/host.ts';
import type { Membership } from '../../gossip/core/membership.ts';
import { CheckEventSender } from '../../gossip/events/check-event-sender.ts';
import { answerHealth, healthQuery } from '../../gossip/events/health-query.ts';
import { LocalEvents } from '../../gossip/events/local-events.ts';
import { answerMembers, membersQuery } from '../../gossip/events/member-reports.ts';
import { RecentUserEvents } from '../../gossip/events/user-events.ts';
import type { GossipMembership } from '../../gossip/runtime/gossip-client.ts';
import type { LocalState } from '../../local/local-state.ts';

export interface GossipEventsPorts {
  readonly clock: Clock;
  readonly node: string;
  readonly membership: Pick<GossipMembership, keyof Membership | 'onQuery'>;
  readonly state: LocalState;
  /**
   * Whether ACLs are enabled. If so, check events carry no output, because every member can read gossip
   * without a token.
   */
  readonly hasAccessControl: boolean;
}

export class GossipEvents {
  readonly userEvents: RecentUserEvents;
  readonly localEvents: LocalEvents;
  readonly checkEvents: CheckEventSender;
  readonly #unsubscribe: ReadonlyArray<() => void>;

  constructor({ clock, node, membership, state, hasAccessControl }: GossipEventsPorts) {
    this.userEvents = new RecentUserEvents({ clock, node, services: () => state.ownServices() });
    this.localEvents = new LocalEvents(clock);
    this.checkEvents = new CheckEventSender({
      clock,
      node,
      // Errors are ignored, because sending only fails while the agent is stopping.
      fire: (name, payload) => void membership.fireEvent({ name, payload, coalesce: false }).catch(() => {}),
    });
    this.#unsubscribe = [
      membership.onUserEvent((event) => {
        this.userEvents.receive(event);
        this.localEvents.receiveUserEvent(event);
      }),
      membership.onChange((change) => this.localEvents.receiveChange(change)),
      membership.onQuery(({ name }) => (name === healthQuery ? answerHealth(node, state.ownChecks()) : null)),
      membership.onQuery(({ name, payload }) =>
        name === membersQuery ? answerMembers(membership, clock.wallMs(), payload) : null,
      ),
      state.onStatusChange((change) =>
        this.checkEvents.receive(hasAccessControl ? { ...change, output: '' } : change),
      ),
    ];
  }

  stop(): void {
    this.checkEvents.stop();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
  }
}
