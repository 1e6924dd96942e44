/**
 * Follows the events of an engine between the runs of a check, and keeps those that explain an exit in the
 * memory of the check. The next run would be too late: Docker keeps only 256 events and loses them when it
 * restarts, and the events of neither engine show afterwards whether a shutdown was in progress.
 */
import type { CheckMemory } from '../../proto/runtime/check-host.ts';
import type { Clock } from '../../proto/runtime/host.ts';
import { recordsMax } from '../items/records.ts';
import type { Container, ContainerEvent, Engine, FollowedEvent } from './engine.ts';

export type RecordedEvent = Pick<ContainerEvent, 'action' | 'atWallMs' | 'signal'>;

const keyPrefix = 'events:';

export class EventRecorder {
  readonly #clock: Clock;
  readonly #isSelected: (event: FollowedEvent) => boolean;
  readonly #followedSockets = new Set<string>();

  constructor(clock: Clock, isSelected: (event: FollowedEvent) => boolean) {
    this.#clock = clock;
    this.#isSelected = isSelected;
  }

  /**
   * Starts to record, unless the recording is in progress. Call it in each run, directly after the engine has
   * responded. The recorder never reconnects by itself, because a connection would start a stopped Docker.
   */
  start(engine: Engine, memory: CheckMemory): void {
    if (this.#followedSockets.has(engine.socketPath)) return;
    this.#followedSockets.add(engine.socketPath);
    void this.#follow(engine, memory).finally(() => this.#followedSockets.delete(engine.socketPath));
  }

  #follow(engine: Engine, memory: CheckMemory): Promise<void> {
    // A shutdown begins with this event for each container. Docker sends the signal itself, and for Podman
    // systemd does.
    const firstShutdownAction = engine.isPodman ? 'die' : 'kill';
    let confirmedWallMs = 0;
    return engine.followEvents(async (event) => {
      if (!this.#isSelected(event)) return true;
      const nowWallMs = this.#clock.wallMs();
      // One answer of systemd covers all earlier events, unless the clock was set back.
      const isConfirmed = event.atWallMs < confirmedWallMs && confirmedWallMs <= nowWallMs;
      if (event.action === firstShutdownAction && !isConfirmed) {
        if (!(await engine.isStillRunning())) return false;
        confirmedWallMs = nowWallMs;
      }
      record(event, memory);
      return true;
    });
  }
}

/**
 * Returns the newest `kill`, `die` and `stop` event since the container was started. No shutdown has caused
 * these events.
 */
export function recordedEventsOf({ Id, State }: Container, memory: CheckMemory): RecordedEvent[] {
  return eventsAt(keyPrefix + Id, memory).filter(({ atWallMs }) => atWallMs >= Date.parse(State.StartedAt));
}

/** Forgets the events of removed containers. */
export function forgetEventsExcept(ids: ReadonlySet<string>, memory: CheckMemory): void {
  for (const key of memory.keys())
    if (key.startsWith(keyPrefix) && !ids.has(key.slice(keyPrefix.length))) memory.delete(key);
}

function record({ id, action, atWallMs, signal }: FollowedEvent, memory: CheckMemory): void {
  const key = keyPrefix + id;
  const others = eventsAt(key, memory).filter((event) => event.action !== action);
  if (!['kill', 'die', 'stop'].includes(action)) memory.delete(key);
  else if (memory.has(key) || memory.size < recordsMax)
    memory.set(key, [...others, { action, atWallMs, signal }]);
}

function eventsAt(key: string, memory: CheckMemory): RecordedEvent[] {
  return (memory.get(key) as RecordedEvent[] | undefined) ?? [];
}
