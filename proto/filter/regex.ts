/**
 * Runs regular expressions that come from API clients and other agents. They use the syntax of RE2, as Go,
 * Consul and Serf do. JavaScript's own regular expressions backtrack, so a short pattern could block a server
 * for hours. RE2 takes time proportional to pattern size × text length. Both are limited here, because Raft
 * and gossip run in the same process.
 */
import { ExpectedError, messageOf } from '../errors.ts';
import { RegexCache } from './regex-cache.ts';

export interface Regex {
  /**
   * Whether the pattern matches anywhere in the text. Throws BAD_REQUEST if matching would take more than
   * `stepsMax` steps.
   */
  test(text: string): boolean;
}

const patternLengthMax = 1_000;
/**
 * Maximum number of instructions in a compiled pattern. Each character is one instruction, and `{n}`
 * multiplies the preceding part by n.
 */
const sizeMax = 500;
/**
 * Maximum matching work, counted as pattern instructions × text characters. At about 25 ns per step in the
 * worst case, this is 100 ms.
 */
const stepsMax = 4_000_000;
/** The highest Unicode code point that has an upper or lower case form. */
const casedCodePointMax = 0x1e943;

/** Tracks the total size and matching work of several patterns, so that they share one limit. */
export class RegexEffort {
  #size = 0;
  #steps = 0;

  /** Throws BAD_REQUEST if all patterns together are too large. */
  addPattern(size: number): void {
    this.#size += size;
    if (this.#size <= sizeMax) return;
    throw new ExpectedError(
      'BAD_REQUEST',
      `the regular expression is too large: more than ${sizeMax} steps; use smaller counts in { }`,
    );
  }

  /** Counts matching work. Throws BAD_REQUEST if the total since the last `reset` exceeds `stepsMax`. */
  addSteps(steps: number): void {
    this.#steps += steps;
    if (this.#steps <= stepsMax) return;
    throw new ExpectedError('BAD_REQUEST', 'the regular expression is too large for a text of this length');
  }

  reset(): void {
    this.#steps = 0;
  }
}

const programs = new RegexCache(64 * 2 ** 20);

/**
 * Compiles a pattern, or throws BAD_REQUEST if it is invalid or too large. Pass the same `effort` to make
 * several patterns share one limit.
 */
export function compileRegex(pattern: string, effort = new RegexEffort()): Regex {
  if (pattern.length > patternLengthMax) {
    throw new ExpectedError(
      'BAD_REQUEST',
      `a regular expression may have ${patternLengthMax} characters, this one has ${pattern.length}`,
    );
  }
  // Reject a pattern that is far too large before compiling it, because compiling takes time too.
  if (roughSize(pattern) > 2 * sizeMax) effort.addPattern(sizeMax + 1);
  effort.addPattern(unicodeSize(pattern));
  let size: number;
  try {
    size = programs.get(pattern).programSize();
  } catch (error) {
    // The message starts like Go's, for example "error parsing regexp: missing closing ): `a(`".
    throw new ExpectedError('BAD_REQUEST', messageOf(error), { cause: error });
  }
  effort.addPattern(size);
  return {
    test: (text) => {
      effort.addSteps(size * text.length);
      return programs.test(pattern, text);
    },
  };
}

/**
 * Returns how much to add to a pattern's size for character classes that are slow to compile, although each
 * is only one instruction. Two kinds are slow: Unicode classes, and character ranges under the flag `i`, for
 * which the compiler looks up the other case of every character.
 */
function unicodeSize(pattern: string): number {
  let size = 2 * (pattern.match(/\\p/gi)?.length ?? 0);
  if (!/\(\?[msU]*i/.test(pattern)) return size;
  for (const [, hex, character] of pattern.matchAll(/-(?:\\x\{(\p{AHex}+)\}|\\?(\P{ASCII}))/gu)) {
    const end = character?.codePointAt(0) ?? Number.parseInt(hex!, 16);
    size += Math.ceil(Math.min(end, casedCodePointMax) / 1_000);
  }
  return size;
}

/** Matches one part of a pattern: an escape, a character class, a repetition, or any other character. */
const parts = /\\.|\[\^?\]?(?:\\.|\[:\^?\w+:\]|[^\]\\])*\]|\{(\d+)(?:,(\d*))?\}|./gs;

/** Estimates the number of instructions from repetitions and groups. */
function roughSize(pattern: string): number {
  const outer: number[] = [];
  let total = 0;
  let last = 0;
  for (const [part, min, max] of pattern.matchAll(parts)) {
    if (part === '(') {
      outer.push(total);
      total = 0;
    } else if (part === ')') {
      last = total;
      total += outer.pop() ?? 0;
    } else if (min !== undefined) {
      const count = Math.max(1, Number(min), Number(max ?? 0));
      total += last * (count - 1);
      last *= count;
    } else {
      last = 1;
      total += 1;
    }
  }
  return total;
}
