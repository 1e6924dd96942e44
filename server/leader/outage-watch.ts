/**
 * Writes the beginning and the end of outages (`server/notify/suppression/outage-guard.ts`) to the Raft log. It counts new failures in the event log
 * and looks at the whole catalog only when there are enough of them, or while an outage lasts.
 */
import { isExpected } from '../../proto/errors.ts';
import { TimeSlices } from '../../proto/filter/time-slices.ts';
import type { Clock, Timer } from '../../proto/host.ts';
import type { CommandBody } from '../../proto/schema/command.ts';
import type { HealthEvent } from '../../proto/schema/event.ts';
import type { StoredEvent } from '../events/event-cache.ts';
import type { EventLog } from '../events/event-log.ts';
import { levelOf } from '../fsm/command-level.ts';
import type { State } from '../fsm/state.ts';
import {
  type OutageReport,
  type OutageSettings,
  outageDefaults,
  surveyOutages,
} from '../notify/suppression/outage-guard.ts';

export interface OutageWatchPorts {
  readonly clock: Clock;
  readonly events: Pick<EventLog, 'last' | 'readRecent'>;
  state(): Readonly<State>;
  /** The current configuration; undefined without `notify`. */
  settings(): OutageSettings | undefined;
  propose(body: CommandBody): Promise<unknown>;
}

const intervalMs = 1_000;
/** Without new failures, a lasting outage is looked at after this time. */
const lastingMs = 10_000;
const page = { limit: 1_000, bytesMax: 16 * 1024 * 1024 };
/** A new leader starts this number of events before the end of the log. */
const eventsBefore = 1_000;
/** Names in the event. */
const membersMax = 100;

export class OutageWatch {
  readonly #ports: OutageWatchPorts;
  #timer: Timer | null = null;
  /** Offset of the last event that was counted. */
  #position = 0;
  /** Times of failures, Unix milliseconds, not older than `withinMs`. */
  #failuresMs: number[] = [];
  #surveyedMs = 0;

  constructor(ports: OutageWatchPorts) {
    this.#ports = ports;
  }

  get #settings(): OutageSettings {
    return this.#ports.settings() ?? outageDefaults;
  }

  start(): void {
    this.stop();
    this.#position = Math.max(0, this.#ports.events.last - eventsBefore);
    this.#failuresMs = [];
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #schedule(): void {
    const timer = this.#ports.clock.after(intervalMs, async () => {
      await this.#look();
      if (this.#timer === timer) this.#schedule();
    });
    this.#timer = timer;
  }

  async #look(): Promise<void> {
    const { clock, state, propose } = this.#ports;
    const nowMs = clock.wallMs();
    const { withinMs, min } = this.#settings;
    const isNew = this.#countFailures(nowMs - withinMs);
    const isLasting = state().outages.size > 0 && nowMs - this.#surveyedMs >= lastingMs;
    if (!isLasting && !(isNew && this.#failuresMs.length >= min)) return;
    if (state().level < levelOf('outage.begin')) return;
    this.#surveyedMs = nowMs;
    const { begun, ended } = await this.#survey(nowMs);
    try {
      for (const { scope, failing, total } of ended) {
        await propose({ kind: 'outage.end', v: 1, scope, failing, total });
      }
      for (const { scope, members, total } of begun) {
        const counts = { failing: members.length, total, withinMs };
        await propose({
          kind: 'outage.begin',
          v: 1,
          scope,
          members: members.slice(0, membersMax),
          ...counts,
        });
      }
    } catch (error) {
      // The next look, perhaps of another leader, finds the same.
      if (!isExpected(error)) throw error;
    }
  }

  async #survey(nowMs: number): Promise<OutageReport> {
    const { clock, state } = this.#ports;
    const slices = new TimeSlices(clock);
    const survey = surveyOutages(state(), this.#settings, nowMs);
    for (;;) {
      const step = slices.run(() => survey.next());
      if (step.done) return step.value;
      await slices.next();
    }
  }

  /** Reads the new events. Returns whether there was a failure among them. */
  #countFailures(fromMs: number): boolean {
    const { last } = this.#ports.events;
    const before = this.#failuresMs.length;
    while (this.#position < last) {
      const found = this.#read();
      for (const { event } of found) if (isFailure(event)) this.#failuresMs.push(Date.parse(event.Time));
      this.#position = found.at(-1)?.offset ?? last;
    }
    const isNew = this.#failuresMs.length > before;
    this.#failuresMs = this.#failuresMs.filter((timeMs) => timeMs >= fromMs);
    return isNew;
  }

  /** Events that are no longer in memory are too old. */
  #read(): readonly StoredEvent[] {
    try {
      return this.#ports.events.readRecent(this.#position, page) ?? [];
    } catch (error) {
      if (!isExpected(error)) throw error;
      return [];
    }
  }
}

function isFailure({ Kind, To }: HealthEvent): boolean {
  return Kind === 'node.failed' || (Kind.startsWith('check.') && To === 'critical');
}
