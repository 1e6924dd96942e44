/** Short histories in which a customer acknowledges or a receiver changes, while a website is down. */
import { expect, test } from 'vitest';
import type { Action, History } from '../model/history.ts';
import { judge } from '../model/judge.ts';
import { thing } from '../pairs/fleet.ts';
import { LongPlay } from './play.ts';

const router = thing('website', 'router');
const blog = thing('website', 'blog', { dependsOn: router });
const click = (receiver: string): Action => ({
  atS: 1_060,
  what: 'is acknowledged by link',
  thing: blog,
  receiver,
});
const moves = (receiver: string, atS: number): Action => ({
  atS,
  what: 'gets another destination',
  receiver,
});

/** Plays a story, and expects that it violates no rule. */
async function judged(steps: Partial<History>) {
  const history: History = {
    fleet: { servers: 1, groups: [[router, blog]] },
    teams: { ofShop: [blog], refusals: [] },
    warnings: [],
    failures: [{ thing: blog, how: 'fails', fromS: 1_000, toS: 2_200 }],
    quiets: [],
    actions: [],
    programs: [
      { name: 'subscriber', delayS: 0 },
      { name: 'pager', delayS: 30 },
      { name: 'boss', delayS: 330, escalatedFrom: 'pager' },
      { name: 'siren', delayS: 0, node: 'blog', repeatS: 900 },
      { name: 'night', delayS: 400, node: 'blog', escalatedFrom: 'siren' },
      { name: 'tickets', delayS: 0 },
    ],
    isExact: true,
    endS: 4_000,
    ...steps,
  };
  const play = new LongPlay(history);
  const observed = await play.run();
  expect([...play.violations.list, ...judge(history, observed)]).toEqual([]);
  return observed;
}

/** Each story lists the kinds of messages that some receivers get at their last destination. */
test.each<[string, Partial<History>, Record<string, string>]>([
  [
    "a customer's link stops neither an escalation nor the reminders of others",
    { actions: [click('shop')] },
    { shop: 'firing acknowledged resolved', siren: 'firing repeat resolved', boss: 'firing resolved' },
  ],
  [
    "a customer's link stops the escalation of its own route",
    { actions: [click('siren')] },
    { siren: 'firing acknowledged resolved', night: '', boss: 'firing resolved' },
  ],
  [
    'an acknowledgement by link outlasts a change of the destination',
    { actions: [click('siren'), moves('siren', 1_200)] },
    { night: '' },
  ],
  ['a chat moves to another destination', { actions: [moves('shop', 1_500)] }, { shop: 'firing resolved' }],
  [
    'a chat moves again at the moment at which its new destination gets the problem',
    { actions: [moves('shop', 1_500), moves('shop', 1_503)] },
    { shop: 'firing resolved' },
  ],
  [
    'the only chat that knows of a problem hands over the duty and moves, and the other one is broken',
    {
      actions: [
        { atS: 900, what: 'the duty is handed over', to: 'relief' },
        { atS: 1_100, what: 'the duty is handed over', to: 'ops' },
        moves('relief', 1_300),
      ],
      teams: { ofShop: [blog], refusals: [{ receiver: 'shop', fromS: 990, toS: 3_000 }] },
      programs: [{ name: 'subscriber', delayS: 0 }],
    },
    { ops: 'resolved' },
  ],
  [
    'a chat that reads no names moves while two others are broken, and these recover one after the other',
    {
      actions: [moves('relief', 1_500)],
      failures: [router, blog].map((each, n) => ({
        thing: each,
        how: 'fails',
        fromS: 1_200 - 200 * n,
        toS: 2_200,
      })),
      teams: {
        ofShop: [blog],
        refusals: [
          { receiver: 'shop', fromS: 990, toS: 1_800 },
          { receiver: 'ops', fromS: 990, toS: 3_000 },
        ],
      },
      programs: [{ name: 'subscriber', delayS: 0 }],
    },
    {},
  ],
  [
    'the address of a chat that rejects messages is corrected',
    {
      actions: [moves('shop', 1_500)],
      teams: { ofShop: [blog], refusals: [{ receiver: 'shop', fromS: 990, toS: 1_500, isRejection: true }] },
    },
    { shop: 'firing resolved' },
  ],
  [
    'a program moves while its former destination refuses a reminder',
    {
      actions: [moves('siren', 2_000)],
      teams: { ofShop: [], refusals: [{ receiver: 'siren', fromS: 1_800, toS: 2_000 }] },
    },
    { siren: 'firing resolved' },
  ],
  [
    'a program moves after its former destination has rejected a reminder',
    {
      actions: [moves('siren', 2_000)],
      teams: { ofShop: [], refusals: [{ receiver: 'siren', fromS: 1_800, toS: 2_000, isRejection: true }] },
    },
    { siren: 'firing resolved' },
  ],
  [
    'a program moves while a failed parent holds the problem back',
    {
      actions: [moves('siren', 1_500)],
      failures: [
        { thing: router, how: 'fails', fromS: 1_200, toS: 2_500 },
        { thing: blog, how: 'fails', fromS: 1_000, toS: 3_000 },
      ],
    },
    {},
  ],
  [
    'a program moves after an acknowledgement, which a restore then ends',
    {
      actions: [
        { atS: 1_300, what: 'is acknowledged', thing: blog },
        moves('siren', 1_400),
        { atS: 2_050, what: 'the servers are restored', backupS: 1_500 },
      ],
      failures: [{ thing: blog, how: 'fails', fromS: 1_000, toS: 2_600 }],
      programs: [
        { name: 'subscriber', delayS: 0 },
        { name: 'siren', delayS: 180, node: 'blog', repeatS: 600 },
      ],
    },
    { siren: 'firing resolved' },
  ],
  [
    'the chat on duty moves while another chat is broken',
    {
      actions: [moves('ops', 1_500)],
      teams: { ofShop: [blog], refusals: [{ receiver: 'shop', fromS: 990, toS: 2_000 }] },
    },
    { shop: 'firing resolved' },
  ],
  [
    'a program is removed, and added again, while the chat on duty is broken',
    {
      actions: [
        { atS: 1_300, what: 'is removed', receiver: 'tickets' },
        { atS: 2_100, what: 'is added again', receiver: 'tickets' },
      ],
      teams: { ofShop: [], refusals: [{ receiver: 'ops', fromS: 990, toS: 3_000 }] },
    },
    { tickets: 'firing firing resolved' },
  ],
  [
    'a program is removed, and added again',
    {
      actions: [
        { atS: 1_100, what: 'is removed', receiver: 'tickets' },
        { atS: 1_800, what: 'is added again', receiver: 'tickets' },
      ],
    },
    { tickets: 'firing firing resolved' },
  ],
])('%s', async (_, steps, expected) => {
  const observed = await judged(steps);
  const kindsOf = (receiver: string) => {
    const own = observed.told.filter((each) => each.receiver === receiver && each.name === blog.name);
    return own.flatMap(({ destination, kind }) => (destination === own.at(-1)!.destination ? kind : []));
  };
  const kinds = Object.keys(expected).map((receiver) => [receiver, kindsOf(receiver).join(' ')]);
  expect(Object.fromEntries(kinds)).toEqual(expected);
});

test('a new destination reads which outage waits for a broken chat, and hears its end', async () => {
  const { told } = await judged({
    actions: [moves('ops', 1_500)],
    teams: { ofShop: [blog], refusals: [{ receiver: 'shop', fromS: 990, toS: 3_000 }] },
    programs: [{ name: 'subscriber', delayS: 0 }],
  });
  const there = told.filter(({ receiver, destination }) => receiver === 'ops' && destination === 1);
  expect(there[0]!.text).toContain('Waiting: blog');
  expect(there.filter(({ name }) => name === 'blog').map(({ kind }) => kind)).toEqual(['resolved']);
});
