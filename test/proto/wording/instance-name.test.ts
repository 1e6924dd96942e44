import { expect, test } from 'vitest';
import { instanceName, withInstance } from '../../../proto/wording/instance-name.ts';

const ofNomad = '_nomad-task-3f2a91c4-77aa-1b2c-9d3e-0123456789ab-group-web-shop-http';

test.each([
  ['', 'shop', 'HTTP'],
  ['shop', 'shop', 'HTTP'],
  ['shop-2', 'shop-2', 'HTTP (shop-2)'],
  ['blue', 'shop/blue', 'HTTP (shop/blue)'],
  [ofNomad, '_nomad-task-3f2a91c4…up-web-shop-http', 'HTTP (_nomad-task-3f2a91c4…up-web-shop-http)'],
])('the instance %j of shop is named %s', (id, name, ofCheck) => {
  expect([instanceName('shop', id), withInstance('HTTP', 'shop', id)]).toEqual([name, ofCheck]);
});

test('a check that has the id in its name does not repeat it', () => {
  expect(withInstance('shop-2 answers', 'shop', 'shop-2')).toBe('shop-2 answers');
  expect(withInstance('shop-20 answers', 'shop', 'shop-2')).toBe('shop-20 answers (shop-2)');
});
