import type { Violation } from '../checkers/violations.ts';
import { describe, type History } from '../model/history.ts';
import { judge } from '../model/judge.ts';
import { Play } from './play.ts';
import { randomPair } from './random-pair.ts';
import { compareTold } from './rules.ts';

export function repeatPairRun(seed: number | string): string {
  return `npm run sim -- --pairs --seed ${seed}`;
}

/** Plays both histories of a seed, and judges their messages. */
export async function runPairSeed(seed: number | string) {
  const pair = randomPair(String(seed));
  const bugs: Violation[] = [];
  const play = async (history: History) => {
    const playing = await Play.create(String(seed), history);
    await playing.start();
    await playing.runUntil(history.endS);
    const recorded = await playing.recorded();
    const found = judge(history, { told: playing.told(), recorded, ...playing.refusals });
    const name = history === pair.first ? 'first' : 'second';
    bugs.push(...found.map(({ rule, text }) => ({ rule, text: `${name} history: ${text}` })));
    bugs.push(...playing.cluster.system.violations.list);
    return playing.told();
  };
  const [first, second] = [await play(pair.first), await play(pair.second)];
  return {
    violations: [...bugs, ...compareTold(pair, first, second)],
    timeline: [
      'The first history:',
      ...describe(pair.first, first),
      '',
      `The second history, with ${pair.difference}:`,
      ...describe(pair.second, second),
    ],
    counts: {
      failures: pair.first.failures.length,
      'messages in the first history': first.length,
      [`with ${pair.difference}`]: second.length,
    },
  };
}
