/** Creates the key that signs links in notifications, once per cluster. */
import { isExpected } from '../../proto/errors.ts';
import type { Clock, Random, Timer } from '../../proto/host.ts';
import type { CommandBody } from '../../proto/schema/command.ts';
import { levelOf } from '../fsm/command-level.ts';
import type { State } from '../fsm/state.ts';

export interface LinkKeyPorts {
  readonly clock: Clock;
  readonly random: Random;
  state(): Readonly<State>;
  propose(body: CommandBody): Promise<unknown>;
}

/** All servers must support the command first. */
const retryMs = 1_000;

export class LinkKey {
  readonly #ports: LinkKeyPorts;
  #timer: Timer | null = null;

  constructor(ports: LinkKeyPorts) {
    this.#ports = ports;
  }

  start(): void {
    this.stop();
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #schedule(): void {
    if (this.#ports.state().linkKey !== '') return;
    const timer = this.#ports.clock.after(retryMs, async () => {
      await this.#create();
      if (this.#timer === timer) this.#schedule();
    });
    this.#timer = timer;
  }

  async #create(): Promise<void> {
    const { random, state, propose } = this.#ports;
    if (state().level < levelOf('notify.linkKey')) return;
    const key = Buffer.from(random.bytes(32)).toString('hex');
    try {
      await propose({ kind: 'notify.linkKey', v: 1, key });
    } catch (error) {
      if (!isExpected(error)) throw error;
    }
  }
}
