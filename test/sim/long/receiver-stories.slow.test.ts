/** Short histories in which a customer acknowledges or a receiver changes, while a website is down. */
import { expect, test } from 'vitest';
import type { Action, History } from '../model/history.ts';
import { judge } from '../model/judge.ts';
import { thing } from '../pairs/fleet.ts';
import { LongPlay } from './play.ts';

const blog = thing('website', 'blog');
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
    'the address of a chat that rejects messages is corrected',
    {
      actions: [moves('shop', 1_500)],
      teams: { ofShop: [blog], refusals: [{ receiver: 'shop', fromS: 990, toS: 1_500, isRejection: true }] },
    },
    { shop: 'firing resolved' },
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
  const history: History = {
    fleet: { servers: 1, groups: [[blog]] },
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
  const kindsOf = (receiver: string) => {
    const own = observed.told.filter((each) => each.receiver === receiver && each.name === blog.name);
    return own.flatMap(({ destination, kind }) => (destination === own.at(-1)!.destination ? kind : []));
  };
  const kinds = Object.keys(expected).map((receiver) => [receiver, kindsOf(receiver).join(' ')]);
  expect(Object.fromEntries(kinds)).toEqual(expected);
});
