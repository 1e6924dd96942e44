/**
 * Keeps the compiled regular expressions of a thread within one memory limit. A compiled pattern grows by up
 * to 8 MiB while it matches, so thousands of long-lived filters cannot each keep their own. A removed pattern
 * is compiled again.
 */
import { createRequire } from 'node:module';
import type { RE2JS } from 're2js';

const require = createRequire(import.meta.url);

export class RegexCache {
  readonly #bytesMax: number;
  /** The programs by pattern, oldest first. */
  readonly #programs = new Map<string, RE2JS>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns the compiled pattern, which the caller must not keep. Throws the error of re2js for an invalid
   * pattern.
   */
  get(pattern: string): RE2JS {
    let program = this.#programs.get(pattern);
    if (program !== undefined) return program;
    // Load re2js on first use: it takes several MiB of memory, and most agents never need it.
    program = (require('re2js') as typeof import('re2js')).RE2JS.compile(pattern);
    this.#programs.set(pattern, program);
    this.#grow(programBytes(program), program);
    return program;
  }

  /** Whether the pattern matches anywhere in the text. */
  test(pattern: string, text: string): boolean {
    const program = this.get(pattern);
    const before = stateBytes(program);
    const isMatch = program.test(text);
    this.#grow(stateBytes(program) - before, program);
    return isMatch;
  }

  #grow(bytes: number, inUse: RE2JS): void {
    this.#bytes += bytes;
    if (this.#bytes <= this.#bytesMax) return;
    for (const [pattern, program] of this.#programs) {
      if (program === inUse) continue;
      this.#programs.delete(pattern);
      this.#bytes -= programBytes(program) + stateBytes(program);
      if (this.#bytes <= this.#bytesMax) return;
    }
  }
}

/**
 * Estimates the memory of the instructions. Each can have a copy of a character class, and Unicode classes
 * are large.
 */
function programBytes(program: RE2JS): number {
  const pattern = program.pattern();
  return 2_048 + program.programSize() * (/\\p/i.test(pattern) ? 16_384 : 128 + 8 * pattern.length);
}

/** The memory of the states that re2js has built while matching. */
function stateBytes(program: RE2JS): number {
  const { lazyDFA } = program.re2();
  return lazyDFA ? lazyDFA.stateBudget - lazyDFA.memBudget : 0;
}
