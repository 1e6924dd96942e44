import { expect, test } from 'vitest';
import { LongPlay } from '../../../sim/long/play.ts';
import { thing } from '../../../sim/pairs/fleet.ts';

test.each([
  ['maintenance mode', 3],
  ['planned maintenance', 0],
] as const)('what fails for three and a half days in %s is named %i times', async (way, count) => {
  const blog = thing('website', 'blog');
  const dayS = 86_400;
  const { told } = await new LongPlay({
    fleet: { servers: 1, groups: [[blog]] },
    ...{ warnings: [], actions: [], programs: [], teams: { ofShop: [], refusals: [] } },
    quiets: [{ thing: blog, way, fromS: 100, toS: 4 * dayS, isEndedByHand: true }],
    failures: [{ thing: blog, how: 'fails', fromS: 200, toS: 3.5 * dayS }],
    endS: 4 * dayS + 600,
  }).run();
  const named = told.filter(({ text }) => text.includes('In maintenance: blog'));
  expect(named.map(({ receiver, atS }) => `${receiver} ${Math.round(atS / dayS)}`)).toEqual(
    ['ops 1', 'ops 2', 'ops 3'].slice(0, count),
  );
  expect(told.filter(({ name }) => name === 'blog')).toEqual([]);
});
