import { expect, test } from 'vitest';
import type { PublicEntry } from '../../../../../proto/status-page/published-nodes.ts';
import { findNameMistakes } from '../../../../../server/api/rpc/methods/public-names.ts';
import { planApply } from '../../../../../server/leader/applied/plan.ts';
import { FsmHarness } from '../../../fsm-harness.ts';
import { finish, sourcesOf } from '../../../leader/applied/sources.ts';

interface Side {
  /** Null if the target does not exist. */
  readonly title?: string | null;
  /** The `name` of its entry. Null if it has no entry. */
  readonly entry?: string | null;
}

const pageOf = (...services: PublicEntry[]) => JSON.stringify({ groups: [{ name: 'Web', services }] });

function mistakesOf(name: string, http: string, before: Side, after: Side, owners: readonly string[] = []) {
  const targetsOf = ({ title }: Side) =>
    title === null ? [] : [{ name, title, checks: [{ id: 'page', http, interval: '1m' }] }];
  const sourceOf = ({ entry }: Side) =>
    pageOf({ service: 'mail', name: 'Mail' }, ...(entry === null ? [] : [{ node: name, name: entry }]));
  const harness = new FsmHarness();
  harness.define({ targets: targetsOf(before) });
  const state = { ...harness.fsm.state, appliedStatusPage: sourceOf(before) };
  const { targets } = state.applied;
  if (owners.includes('target')) targets.set(name, { ...targets.get(name)!, isFromPage: true });
  const plan = finish(planApply(state, sourcesOf({ targets: targetsOf(after) }), true));
  return findNameMistakes(state, plan, { source: sourceOf(after), statusKeys: owners });
}

const title = 'Shop';

test.each<[string, Side, Side, string[], boolean]>([
  ['the title is removed', { title }, {}, [], true],
  ['a file takes it over without its title', { title }, {}, ['target', 'groups'], true],
  ['the name of the entry is removed', { entry: 'Shop' }, {}, [], true],
  ['the target is removed, but not its entry', { title }, { title: null }, [], true],
  ['the name of a removed target goes', { title: null, entry: 'Shop' }, { title: null }, [], true],
  ['a target of the web page is published', { entry: null }, {}, ['target'], true],
  ['the title moves to the entry', { title }, { entry: 'Shop' }, [], false],
  ['the name moves to the title', { entry: 'Shop' }, { title }, [], false],
  ['the title and the entry go together', { title }, { entry: null }, [], false],
  ['the entry goes with its target', { title }, { title: null }, ['groups'], false],
  ['the address is written as the name', { title }, { entry: 'db.corp.example' }, [], false],
  ['customers have seen the address', {}, {}, ['target'], false],
  ['a file publishes the name that it has chosen', { title: null, entry: null }, {}, [], false],
])('%s: from %j to %j, with %j of the web page', (_, before, after, owners, isRefused) => {
  const { address } = mistakesOf('db.corp.example', 'http://db.corp.example', before, after, owners);
  expect(address !== undefined).toBe(isRefused);
});

test.each([
  ['10.0.0.7-8080-health', 'http://10.0.0.9', true],
  ['intranet-8080', 'http://intranet:8080', true],
  ['db-corp-example', 'http://db.corp.example', true],
  ['fd00-7', 'http://[fd00::7]/', true],
  ['shop', 'https://shop.example.com', false],
  ['api-v2.1', 'https://example.com', false],
])('the name %s of a check of %s is an address: %s', (name, http, isAddress) => {
  expect(mistakesOf(name, http, { title }, {}).address !== undefined).toBe(isAddress);
});

test.each<[Side, Side, boolean]>([
  [{ title }, { title: 'mail' }, true],
  [{ title }, { title, entry: 'Mail' }, true],
  [{ title: 'Mail', entry: null }, { title: 'Mail' }, true],
  [{ title: 'Mail' }, { title: 'Mail' }, false],
  [{ title }, { title: 'Mail', entry: 'Webmail' }, false],
])('beside the entry Mail, a change from %j to %j makes twins: %s', (before, after, isTwin) => {
  expect(mistakesOf('a', 'http://a.test', before, after).twin !== undefined).toBe(isTwin);
});

test('two groups may have entries with one name, but not one heading', () => {
  const twinOf = (...headings: string[]) => {
    const groups = headings.map((name) => ({ name, services: [{ service: name, name: 'API' }] }));
    const block = { source: JSON.stringify({ groups }), statusKeys: [] };
    return findNameMistakes(new FsmHarness().fsm.state, { changed: [], removed: [] }, block).twin;
  };
  expect(twinOf('Europe', 'Asia')).toBeUndefined();
  expect(twinOf('Europe', 'europe')).toContain('two groups named "europe"');
});
