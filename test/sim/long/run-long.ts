import { describe } from '../model/history.ts';
import { judge } from '../model/judge.ts';
import { randomAbsences } from './absences/history.ts';
import { judgeAbsences } from './absences/judge.ts';
import { playAbsences } from './absences/play.ts';
import { LongPlay } from './play.ts';
import { randomLongHistory } from './random-history.ts';

export function repeatLongRun(seed: number | string, days: number): string {
  return `npm run sim -- --days ${days} --seed ${seed}`;
}

/**
 * Plays a random history of so many days, and judges its messages. Then plays as many days with absences of the
 * servers, and judges their times.
 */
export async function runLongSeed(seed: number | string, days: number) {
  const history = randomLongHistory(seed, days);
  const play = new LongPlay(history);
  const observed = await play.run();
  const absences = randomAbsences(seed, days);
  return {
    violations: [
      ...play.violations.list.slice(0, 1),
      ...judge(history, observed),
      ...judgeAbsences(absences, playAbsences(absences)),
    ],
    timeline: describe(history, observed.told),
    counts: {
      failures: history.failures.length,
      'absences of the servers': absences.length,
      'quiet times': history.quiets.length,
      'acknowledgements of customers': observed.clicks?.size ?? 0,
      'changes of receivers': history.actions.filter((each) => 'receiver' in each && !('thing' in each))
        .length,
      'broken chats': observed.firstRefusedS.size,
      ...Object.fromEntries(
        [...Map.groupBy(observed.told, ({ kind }) => kind)].map(([kind, all]) => [kind, all.length]),
      ),
    },
  };
}
