/**
 * One process on a simulated host, with its timers and packets. While it is paused (SIGSTOP), its packets
 * wait in the socket buffer. When it is resumed, it first runs the timers that were due and then reads, as an
 * event loop does. After `stop` (SIGKILL) nothing runs any more. With blocked messages it runs, but receives
 * and sends nothing.
 */
import type { Clock, Timer } from '../../../proto/runtime/host.ts';

/** Messages that wait in each direction; further ones are lost. */
const socketBufferMax = 1_000;

export class VirtualProcess implements Clock {
  readonly #clock: Clock;
  #state: 'running' | 'paused' | 'stopped' = 'running';
  #missed: (() => void)[] = [];
  #received: (() => void)[] = [];
  #sent: (() => void)[] = [];
  #messagesBlocked = false;
  /** Difference between the wall clock of this host and that of the simulation. */
  wallAheadMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get running(): boolean {
    return this.#state === 'running';
  }

  get receivesMessages(): boolean {
    return this.running && !this.#messagesBlocked;
  }

  get stopped(): boolean {
    return this.#state === 'stopped';
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  wallMs(): number {
    return this.#clock.wallMs() + this.wallAheadMs;
  }

  after(delayMs: number, run: () => void): Timer {
    let cancelled = false;
    const guarded = () => {
      if (cancelled || this.#state === 'stopped') return;
      if (this.#state === 'paused') this.#missed.push(guarded);
      else run();
    };
    const timer = this.#clock.after(delayMs, guarded);
    return {
      cancel() {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  /** A message arrived. `read` runs when the process can receive it. */
  deliver(read: () => void): void {
    if (this.receivesMessages) read();
    else if (this.#state !== 'stopped' && this.#received.length < socketBufferMax) this.#received.push(read);
  }

  /** Sends a message. */
  emit(send: () => void): void {
    if (this.#state === 'stopped') return;
    if (!this.#messagesBlocked) send();
    else if (this.#sent.length < socketBufferMax) this.#sent.push(send);
  }

  blockMessages(): void {
    this.#messagesBlocked = true;
  }

  unblockMessages(): void {
    this.#messagesBlocked = false;
    const waiting = [...this.#sent.map((send) => () => this.emit(send)), ...this.#takeInbox()];
    this.#sent = [];
    for (const run of waiting) this.#clock.after(0, run);
  }

  pause(): void {
    if (this.#state === 'running') this.#state = 'paused';
  }

  resume(): void {
    if (this.#state !== 'paused') return;
    this.#state = 'running';
    const waiting = [...this.#missed, ...this.#takeInbox()];
    this.#missed = [];
    for (const run of waiting) this.#clock.after(0, run);
  }

  stop(): void {
    this.#state = 'stopped';
    this.#missed = [];
    this.#received = [];
    this.#sent = [];
  }

  #takeInbox(): (() => void)[] {
    return this.#received.splice(0).map((read) => () => this.deliver(read));
  }
}
