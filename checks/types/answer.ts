/** Compares what a port has sent with the `expect` of a `tcp` or `udp` check, and shows it safely. */
import { isUtf8 } from 'node:buffer';
import { escapedBytes } from '../../proto/parse/byte-escapes.ts';
import { redactor } from '../../proto/secrets/redact.ts';
import { replaceControlChars } from '../../proto/text/control-chars.ts';
import { beginningOf } from '../../proto/text/shorten.ts';
import { matchesExpression, matchesLines } from '../expression-matcher.ts';
import { type CheckResult, critical, passing, type RunContext } from './check-type.ts';

const answerBytesMax = 65_536;
const shownLengthMax = 200;
const shownBytesMax = 100;
/** Up to this sum of compared bytes, the whole answer is compared again after each of its pieces. */
const comparedBytesMax = 262_144;

export interface Dialogue {
  readonly send?: Buffer | undefined;
  readonly expect: string;
}

export class Answer {
  readonly #dialogue: Dialogue;
  readonly #context: RunContext;
  readonly #pieces: Uint8Array[] = [];
  #bytes = 0;
  #comparedBytes = 0;
  #bytesWhenCompared = 0;

  constructor(dialogue: Dialogue, context: RunContext) {
    this.#dialogue = dialogue;
    this.#context = context;
  }

  get isEmpty(): boolean {
    return this.#pieces.length === 0;
  }

  get isFull(): boolean {
    return this.#bytes >= answerBytesMax || this.#pieces.length >= answerBytesMax;
  }

  /** False while a server sends so many small pieces that comparing after each would take quadratic time. */
  get isWorthComparing(): boolean {
    return this.#comparedBytes < comparedBytesMax || this.#bytes > 1.25 * this.#bytesWhenCompared;
  }

  /** Whether the answer is the whole greeting of an SMTP or FTP server, which now waits for a command. */
  get isWholeGreeting(): boolean {
    const text = Buffer.concat(this.#pieces).toString('latin1');
    return /^220[ -]/.test(text) && /(?:^|\n)220 [^\n]*\n$/.test(text);
  }

  add(piece: Uint8Array): void {
    if (this.isFull) return;
    this.#pieces.push(piece.subarray(0, answerBytesMax - this.#bytes));
    this.#bytes += this.#pieces.at(-1)!.length;
  }

  /** Whether the answer matches if it ends here. */
  async matches(): Promise<boolean> {
    this.#comparedBytes += this.#bytes + this.#pieces.length;
    this.#bytesWhenCompared = this.#bytes;
    return !this.isEmpty && this.matchesBytes(Buffer.concat(this.#pieces));
  }

  /** Whether an answer that matches still does if its line goes on. `^OK$` does not, for `OK` and then `AY`. */
  matchesIfContinued(): Promise<boolean> {
    return this.matchesBytes(Buffer.concat([...this.#pieces, Buffer.from('x')]));
  }

  /** Whether these bytes match by themselves. */
  async matchesBytes(bytes: Uint8Array): Promise<boolean> {
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    // In the second text each byte is one character, so that `\xff` matches that byte.
    const texts = [buffer.toString(), buffer.toString('latin1')];
    const { timeoutMs } = this.#context;
    // A binary answer has the bytes of a line break only by chance, so `.` matches each of them too.
    const isBytes = isBinary(buffer);
    const expression = `${isBytes ? '(?s)' : ''}${this.#dialogue.expect}`;
    for (const text of new Set(texts)) {
      if (await matchesLines(expression, text, timeoutMs)) return true;
      const mayDiffer = isBytes && text.includes('\r\n');
      if (mayDiffer && (await matchesExpression(`(?m)${expression}`, text, timeoutMs))) return true;
    }
    return false;
  }

  /** The right answer is not shown, because a password may have been needed to get it. */
  passed(title: string, latencyMs: number): CheckResult {
    return passing(`${title}: the answer matches "${this.#dialogue.expect}"`, { details: { latencyMs } });
  }

  /** `silence` says why there is no answer, if there is none. */
  failed(title: string, silence: { readonly text: string; readonly isTimeout: boolean }): CheckResult {
    const cut = this.isFull ? ` in its first ${answerBytesMax / 1_024} KiB` : '';
    const what = this.isEmpty ? silence.text : `the answer is ${this.#quoted()}`;
    const kind = !this.isEmpty ? 'wrong-answer' : silence.isTimeout ? 'no-answer' : 'connection-failed';
    return critical(`${title}: ${what}, expected "${this.#dialogue.expect}"${cut}`, {
      resultCause: { kind },
      hasAnswered: kind !== 'no-answer',
    });
  }

  /** Returns the start of the answer as one line, without control characters and without what was sent. */
  #quoted(): string {
    const send = this.#dialogue.send?.toString() ?? '';
    const { redact = (text: string) => text } = this.#context;
    // A server may quote one line or one word of the request, and any of them may be a password.
    const parts = [
      send,
      ...[/[\r\n]/, /\s/, /[\s\p{Cc}"'=:,;&]/u].flatMap((separator) => send.split(separator)),
    ];
    const bytes = Buffer.concat(this.#pieces);
    const text = redact(redactor(parts)(bytes.toString()));
    // Secrets are found only in the text, so the bytes are shown only if it has none.
    if (isBinary(bytes) && text === bytes.toString()) {
      const shown = bytes.subarray(0, shownBytesMax);
      return `"${escapedBytes(shown)}${shown.length < bytes.length ? '…' : ''}"`;
    }
    const start = beginningOf(text, shownLengthMax);
    const asEscape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
    return replaceControlChars(JSON.stringify(start === text ? text : `${start}…`), asEscape);
  }
}

function isBinary(bytes: Buffer): boolean {
  return bytes.includes(0) || !isUtf8(bytes);
}

export const silenceUntilTimeout = { text: 'no answer before the timeout', isTimeout: true } as const;
