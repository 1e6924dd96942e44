import { expect, test } from 'vitest';
import { runAtOnce } from '../../../../proto/runtime/slices/scheduler.ts';
import { findQuestions } from '../../../../server/api/rpc/methods/edit-questions.ts';
import { planEdit } from '../../../../server/leader/applied/edit-plan.ts';
import { Scenario } from '../../notify/scenario.ts';

const website = (name: string, http: string, keys = {}) => ({
  name,
  ...keys,
  checks: [{ id: 'website', http, interval: '30s' }],
});
const from = (node: string) => ({ from: { select: { node } } });

test.each([
  ['https://shop.example/', {}, ['“Online shop” already checks this address']],
  ['https://shop.example/cart', {}, []],
  ['https://shop.example', from('w*'), []],
  ['https://crm.example/?key=s3cr3t', {}, []],
  ['https://new.example', from('web1'), [expect.stringContaining('no host matches')]],
])('before %s is added with %j, the page asks %j', (url, keys, questions) => {
  const run = new Scenario();
  const shop = website('shop', 'https://shop.example', { title: 'Online shop' });
  run.fleet.applyFiles({ targets: [shop, website('crm', 'https://crm.example/?key=s3cr3t')] });
  const { state } = run.fsm.fsm;
  const { plan } = runAtOnce(planEdit(state, 'targets', website('new', url, keys), null));
  expect(runAtOnce(findQuestions(state, plan.given[0]!))).toEqual(questions);
});
