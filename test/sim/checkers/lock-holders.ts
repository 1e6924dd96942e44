/** A lock never has two holders, and each holder has a higher fencing token than the one before. */
import type { Violations } from './violations.ts';

/** The time in which a client believes that it holds a lock. */
export interface Holding {
  readonly key: string;
  readonly session: string;
  /** ModifyIndex in the answer to its acquire. */
  readonly token: number;
  /** When that answer arrived. */
  readonly fromMs: number;
  /** When it began to release the lock, or was told that it has lost it. Infinity if neither has happened. */
  untilMs: number;
}

/**
 * `holdings` are in the order of `fromMs`. `reliableUntilMs` ends those of a session whose client hears
 * nothing.
 */
export function checkHolders(
  violations: Violations,
  holdings: readonly Holding[],
  reliableUntilMs: (session: string) => number,
): void {
  const lastByKey = new Map<string, Holding>();
  for (const each of holdings) {
    const holding = { ...each, untilMs: Math.min(each.untilMs, reliableUntilMs(each.session)) };
    // The answer came too late to be used.
    if (holding.untilMs <= holding.fromMs) continue;
    const last = lastByKey.get(holding.key);
    lastByKey.set(holding.key, holding);
    if (last === undefined) continue;
    const both = () => `${JSON.stringify(last)}, then ${JSON.stringify(holding)}`;
    violations.check(last.untilMs <= holding.fromMs, 'one holder', both);
    violations.check(last.token < holding.token, 'fencing token', both);
  }
}
