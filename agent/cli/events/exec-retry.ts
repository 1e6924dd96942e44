/** Runs the command of `--exec` for one event after the other, with the retries of `rollcall/client`. */

import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { LocalEvent } from '../../../proto/schema/local-event.ts';
import { Retries, type RetryOptions } from '../../api/client/retries.ts';
import { type Io, stripControlChars } from '../terminal.ts';
import { EventProgram } from './exec-hook.ts';

export interface EventCommandOptions extends Pick<RetryOptions, 'attempts' | 'signal' | 'cursor'> {
  readonly command: string;
  /** Timeout of one run. */
  readonly timeoutMs: number;
}

export class EventCommand {
  readonly #program: EventProgram;
  readonly #retries: Retries;

  constructor({ command, timeoutMs, ...options }: EventCommandOptions, io: Io) {
    this.#program = new EventProgram(['/bin/sh', '-c', command], timeoutMs);
    this.#retries = new Retries({
      ...options,
      subject: 'the command',
      report: (level, text) => io.printError(`rollcall: ${level}: ${text}\n`),
    });
  }

  /** Number of skipped events. */
  get skipped(): number {
    return this.#retries.skipped;
  }

  /** See `Retries.run`. `log` is the id of the event log. */
  run(event: HealthEvent | LocalEvent, log = ''): Promise<boolean> {
    const name =
      'Offset' in event ? `event ${event.Offset}` : `${event.Kind} of ${stripControlChars(event.Node)}`;
    return this.#retries.run(name, () => this.#program.run(event, log));
  }
}
