/** Short histories with fixed steps, which the same judge reads as the random ones. */
import { expect, test } from 'vitest';
import type { History } from '../model/history.ts';
import { judge } from '../model/judge.ts';
import { thing } from '../pairs/fleet.ts';
import { LongPlay } from './play.ts';

const [host, wiki, blog] = [thing('host', 'web-1'), thing('website', 'wiki'), thing('website', 'blog')];
const fails = (what: History['warnings'][number], fromS = 1_000) => [
  { thing: what, how: 'fails', fromS, toS: fromS + 1_200 } as const,
];
const teams = { ofShop: [], refusals: [] };

test.each<[string, Partial<History>]>([
  [
    'a host fails after the first route was written',
    {
      failures: fails(host),
      teams: { ...teams, getsRest: true },
      programs: [{ name: 'siren', delayS: 0, node: 'wiki' }],
    },
  ],
  [
    'the only receiver of a website rejects its failure',
    {
      failures: fails(blog),
      teams: { ofShop: [blog], refusals: [{ receiver: 'shop', fromS: 990, toS: 1_200, isRejection: true }] },
    },
  ],
  [
    "the operator's chat breaks, and only a customer's is left",
    {
      failures: fails(wiki),
      teams: { ofShop: [blog], refusals: [{ receiver: 'ops', fromS: 990, toS: 1_600 }] },
    },
  ],
  [
    'a website flaps and then stays down while its only receiver is broken',
    {
      failures: [1_000, 1_100, 1_270, 1_400, 1_550, 1_700, 1_850].map((fromS) => ({
        thing: blog,
        how: 'fails',
        fromS,
        toS: fromS + (fromS < 1_850 ? 25 : 1_200),
      })),
      teams: { ofShop: [blog], refusals: [{ receiver: 'shop', fromS: 990, toS: 4_000, isRejection: true }] },
    },
  ],
  [
    'a receiver with a long delay reads in a warning of a website that flaps and then keeps failing',
    {
      failures: [
        [1_000, 21],
        [1_036, 48],
        [1_223, 34],
        [1_284, 37],
        [1_341, 130],
      ].map(([fromS = 0, forS = 0]) => ({ thing: wiki, how: 'fails', fromS, toS: fromS + forS })),
      teams: { ...teams, refusals: [{ receiver: 'ops', fromS: 1_200, toS: 4_000 }] },
      programs: [{ name: 'boss', delayS: 420 }],
    },
  ],
  [
    'a broken chat takes over the duty while a website flaps, and works again after more than an hour',
    {
      failures: [1_000, 1_100, 1_200, 1_350, 1_500, 1_650].map((fromS) => ({
        thing: wiki,
        how: 'fails',
        fromS,
        toS: fromS < 1_650 ? fromS + 20 : 7_000,
      })),
      teams: { ...teams, refusals: [{ receiver: 'ops', fromS: 990, toS: 6_000 }] },
      endS: 9_000,
      actions: [
        { atS: 100, what: 'the duty is handed over', to: 'relief' },
        { atS: 1_655, what: 'the duty is handed over', to: 'ops' },
      ],
    },
  ],
  [
    'a silenced website is replaced, and the new one fails',
    {
      failures: fails(wiki),
      quiets: [
        { thing: wiki, way: 'silence', fromS: 100, toS: 700, isEndedByHand: true, isEndedByRemoval: true },
      ],
    },
  ],
  [
    'a website is repaired while the servers are lost',
    { failures: fails(blog), actions: [{ atS: 2_200, what: 'the servers are restored', backupS: 700 }] },
  ],
])('%s', async (_, steps) => {
  const fleet = { servers: 1, groups: [[host], [wiki], [blog]] };
  const history = {
    fleet,
    teams,
    warnings: [],
    failures: [],
    quiets: [],
    actions: [],
    isExact: true,
    endS: 6_000,
    ...steps,
    programs: [{ name: 'subscriber', delayS: 0 }, ...(steps.programs ?? [])],
  };
  const observed = await new LongPlay(history).run();
  expect(observed.told).not.toEqual([]);
  expect(judge(history, observed)).toEqual([]);
});
