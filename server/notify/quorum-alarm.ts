/**
 * Notifies the receivers in `on_quorum_loss` when the servers have had no leader for a minute. Nothing can be written to Raft then, so of
 * the servers that are left only the one with the lowest id sends, and it repeats what was not delivered.
 */
import { messageOf } from '../../proto/errors.ts';
import type { Clock } from '../../proto/host.ts';
import type { Logger } from '../../proto/logger.ts';
import { sleep } from '../../proto/notifier.ts';
import type { ServerId } from '../../proto/raft.ts';
import { isReachable } from '../../proto/schema/member-report.ts';
import type { NotifyConfig } from '../../proto/schema/notify/settings.ts';
import type { GossipView } from '../gossip-view.ts';
import type { NotificationKind, Receiver } from './notification.ts';
import type { NotifyPorts } from './notify-task.ts';
import type { Notice } from './records.ts';
import { notificationOf } from './text/render.ts';

export interface QuorumAlarmPorts {
  readonly notify: NotifyPorts;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logId: string;
  hasLeader(): boolean;
  /** Newest term with a leader: the same on all servers. */
  lastTerm(): number;
  readonly id: ServerId;
  readonly gossip: Pick<GossipView, 'members'>;
}

type Loss = Pick<Notice, 'incident' | 'alerts' | 'total' | 'createdMs'>;

const checkMs = 5_000;
const leaderlessMsMin = 60_000;
const retryMs = 30_000;

export class QuorumAlarm {
  readonly #ports: QuorumAlarmPorts;
  readonly #stopped = new AbortController();
  #leaderlessMs = 0;
  /** Names of the receivers that were notified of this loss. */
  readonly #notified = new Set<string>();
  #loss: Loss | null = null;

  constructor(ports: QuorumAlarmPorts) {
    this.#ports = ports;
  }

  start(): void {
    void this.#run(this.#stopped.signal);
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, logger, hasLeader } = this.#ports;
    while (!signal.aborted) {
      const startMs = clock.nowMs();
      await sleep(clock, checkMs, signal);
      // Does not count the time in which this process was stopped.
      this.#leaderlessMs = hasLeader()
        ? 0
        : this.#leaderlessMs + Math.min(clock.nowMs() - startMs, 2 * checkMs);
      try {
        if (hasLeader()) await this.#notifyEnd(signal);
        else if (this.#leaderlessMs >= leaderlessMsMin) await this.#notifyLoss(signal);
      } catch (error) {
        logger.error(`the receivers were not notified of the quorum: ${messageOf(error)}`);
      }
    }
  }

  async #notifyLoss(signal: AbortSignal): Promise<void> {
    const settings = this.#ports.notify.config();
    const names = settings?.onQuorumLoss.filter((name) => !this.#notified.has(name)) ?? [];
    if (settings === null || names.length === 0 || !this.#isFirst()) return;
    this.#loss ??= this.#describe();
    await Promise.all(names.map((name) => this.#send(settings, name, 'quorum_lost', signal)));
  }

  async #notifyEnd(signal: AbortSignal): Promise<void> {
    const settings = this.#ports.notify.config();
    if (settings === null) this.#notified.clear();
    else
      await Promise.all([...this.#notified].map((name) => this.#send(settings, name, 'quorum_back', signal)));
    if (this.#notified.size === 0) this.#loss = null;
  }

  /** Whether this server has the lowest id of those that gossip can reach. */
  #isFirst(): boolean {
    const { id, gossip } = this.#ports;
    return gossip
      .members()
      .every((member) => member.server === null || !isReachable(member) || member.id >= id);
  }

  /** The servers that are down are the cause. */
  #describe(): Loss {
    const { gossip, lastTerm, clock } = this.#ports;
    const createdMs = clock.wallMs();
    const alerts = gossip
      .members()
      .filter((member) => member.server !== null && !isReachable(member))
      .map((member) => ({
        node: member.name,
        service: '',
        check: '',
        name: '',
        status: member.state,
        output: '',
        offset: 0,
        sinceMs: Math.min(member.sinceMs, createdMs),
        resolvedMs: null,
        labels: { datacenter: member.datacenter },
      }));
    return { incident: `quorum-${lastTerm()}`, alerts, total: alerts.length, createdMs };
  }

  async #send(
    config: NotifyConfig,
    name: string,
    kind: NotificationKind,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, logger, logId } = this.#ports;
    const receiver = await this.#receiver(config, name);
    const isLoss = kind === 'quorum_lost';
    const number = isLoss ? 1 : 2;
    const common = { sequence: 0, receiver: name, lane: '', kind, number, severity: 'critical' as const };
    const notice = { ...common, ...(this.#loss ?? this.#describe()) };
    const result = await receiver?.send(notificationOf(notice, config, { logId, linkKey: '' }), signal);
    if (result?.kind === 'retry') {
      logger.warn(`${name} was not notified of the quorum: ${result.reason}`);
      await sleep(clock, retryMs, signal);
    } else if (isLoss) this.#notified.add(name);
    else this.#notified.delete(name);
  }

  async #receiver({ receivers }: NotifyConfig, name: string): Promise<Receiver | null> {
    const found = receivers.find((receiver) => receiver.name === name);
    return found === undefined ? null : await this.#ports.notify.makeReceiver(found);
  }
}
