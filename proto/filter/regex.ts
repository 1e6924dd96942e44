/**
 * Regular expressions of clients and other agents, with the syntax of RE2, which Go, Consul and Serf use. The
 * regular expressions of JavaScript backtrack, so a short pattern could block a server for hours. RE2 takes
 * time proportional to pattern size × text length; both are limited here, because Raft and gossip run in the
 * same process.
 */
import { createRequire } from 'node:module';
import { ExpectedError, messageOf } from '../errors.ts';

export interface Regex {
  /** Whether the pattern matches anywhere in the text. Throws BAD_REQUEST if the limit is exceeded. */
  test(text: string): boolean;
}

const patternLengthMax = 1_000;
/** Instructions of a compiled pattern: one per character, and `{n}` repeats the preceding part. */
const sizeMax = 500;
/** Instructions × characters. At about 25 ns each in the worst case, this takes 100 ms. */
const stepsMax = 4_000_000;
/** Later characters have no upper and lower case. */
const casedCodePointMax = 0x1e943;

/** A limit shared by several patterns. */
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

  /** Throws BAD_REQUEST if the limit since the last `reset` is exceeded. */
  addSteps(steps: number): void {
    this.#steps += steps;
    if (this.#steps <= stepsMax) return;
    throw new ExpectedError('BAD_REQUEST', 'the regular expression is too large for a text of this length');
  }

  reset(): void {
    this.#steps = 0;
  }
}

const require = createRequire(import.meta.url);

/** Throws BAD_REQUEST for an invalid or too large pattern. Without `effort` the pattern has its own limit. */
export function compileRegex(pattern: string, effort = new RegexEffort()): Regex {
  if (pattern.length > patternLengthMax) {
    throw new ExpectedError(
      'BAD_REQUEST',
      `a regular expression may have ${patternLengthMax} characters, this one has ${pattern.length}`,
    );
  }
  // A pattern that is far too large is not compiled, because compiling takes time too.
  if (roughSize(pattern) > 2 * sizeMax) effort.addPattern(sizeMax + 1);
  effort.addPattern(unicodeSize(pattern));
  // Loaded on first use: most agents need no patterns, and it takes several MiB.
  const { RE2JS } = require('re2js') as typeof import('re2js');
  let compiled: import('re2js').RE2JS;
  try {
    compiled = RE2JS.compile(pattern);
  } catch (error) {
    // Starts like the message of Go: "error parsing regexp: missing closing ): `a(`".
    throw new ExpectedError('BAD_REQUEST', messageOf(error), { cause: error });
  }
  const size = compiled.programSize();
  effort.addPattern(size);
  return {
    test: (text) => {
      effort.addSteps(size * text.length);
      return compiled.test(text);
    },
  };
}

/**
 * A character class is one instruction, but some take long to compile: Unicode classes, and ranges with the flag `i`, for which
 * the other case of each character is looked up.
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

/** An escape, a character class, a repetition, or another character. */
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
