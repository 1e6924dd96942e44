/**
 * Runs the command of `--exec` for one event after the other. Retries each event until the command succeeds.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { Backoff } from '../../../proto/runtime/tasks/tasks.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import type { LocalEvent } from '../../../proto/schema/local-event.ts';
import { type Io, stripControlChars } from '../terminal.ts';
import { EventProgram, type ExecResult } from './exec-hook.ts';

/** Time before the first retry. The time doubles with each further retry, up to `retryMsMax`. */
const retryMsMin = 1_000;
const retryMsMax = 60_000;

export interface EventCommandOptions {
  readonly command: string;
  /** Timeout of one run. */
  readonly timeoutMs: number;
  /** Number of failed runs after which an event is skipped; 0 for no limit. */
  readonly attempts: number;
  /** Aborting this AbortSignal stops the retries. A running command is not interrupted. */
  readonly signal: AbortSignal;
  /** Time before the first retry, for tests. Default 1,000. */
  readonly retryMs?: number;
}

export class EventCommand {
  readonly #options: EventCommandOptions;
  readonly #io: Io;
  readonly #program: EventProgram;
  #skipped = 0;

  constructor(options: EventCommandOptions, io: Io) {
    this.#options = options;
    this.#io = io;
    this.#program = new EventProgram(['/bin/sh', '-c', options.command], options.timeoutMs);
  }

  /** Number of skipped events. */
  get skipped(): number {
    return this.#skipped;
  }

  /**
   * Runs the command for one event, retrying until it succeeds or the event is skipped. Returns false if
   * `signal` stopped the retries, in which case the event must not be acknowledged. `log` is the id of the
   * event log.
   */
  async run(event: HealthEvent | LocalEvent, log = ''): Promise<boolean> {
    const { attempts, signal, retryMs = retryMsMin } = this.#options;
    const name =
      'Offset' in event ? `event ${event.Offset}` : `${event.Kind} of ${stripControlChars(event.Node)}`;
    let failures = 0;
    const backoff = new Backoff({ firstMs: retryMs, maxMs: retryMsMax });
    while (!signal.aborted) {
      const result = await this.#program.run(event, log);
      if (result.kind === 'ok') return true;
      if (result.kind === 'failed') failures += 1;
      if (attempts > 0 && failures >= attempts) {
        this.#skipped += 1;
        await this.#io.printError(`rollcall: error: skipped ${name}: ${problemOf(result, failures)}\n`);
        return true;
      }
      const waitMs = backoff.nextMs();
      const next = signal.aborted ? 'stopped' : `retrying in ${waitMs / 1000} s, later events wait`;
      await this.#io.printError(`rollcall: warning: ${name}: ${problemOf(result, failures)}; ${next}\n`);
      await sleep(waitMs, undefined, { signal }).catch(() => {});
    }
    return false;
  }
}

function problemOf({ message }: Exclude<ExecResult, { kind: 'ok' }>, failures: number): string {
  return `the command ${message}${failures > 1 ? `, ${failures} times in a row` : ''}`;
}
