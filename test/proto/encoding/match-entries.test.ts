import { expect, test } from 'vitest';
import { differences } from '../../../agent/cli/output/differences.ts';
import { hideSecrets, withoutGuesses } from '../../../server/leader/applied/notify-secrets.ts';
import { hiddenChange } from '../../../server/leader/applied/target-secrets.ts';

const linesOf = (before: unknown, after: unknown, path = '') =>
  differences(before, after, path).map((line) => line.trim());

const [home, cart, db] = ['home', 'cart', 'db'].map((id) => ({ id, tcp: `${id}:80`, interval: '1m' }));
const dba = { receiver: 'dba', match: { service: 'db' } };
const ops = { receiver: 'ops', match: { severity: 'critical' }, delay: '1m' };
const nobody = { receiver: 'nobody', match: { node: 'test-*' } };
const json = JSON.stringify;

// biome-ignore format: a table
test.each<[string, unknown[], unknown[], string[]]>([
  ['no change', [home, cart], [home, cart], []],
  ['no entries', [], [], []],
  ['the first check is removed', [home, cart, db], [cart, db], ['l: - home']],
  ['a check is added', [home, db], [home, cart, db], [`l: + cart ${json(cart)}`]],
  ['one is removed and one is edited', [home, cart], [{ ...cart, interval: '5s' }], ['l: - home', 'l[cart].interval: 1m → 5s']],
  ['another id is another check', [home], [{ ...home, id: 'x' }], ['l: - home', `l: + x ${json({ ...home, id: 'x' })}`]],
  ['the id counts before the name', [{ ID: 'a', Name: 'A' }], [{ ID: 'a', Name: 'B' }], ['l[a].Name: A → B']],
  ['entries with names', [{ name: 'a' }, { name: 'b', x: 1 }], [{ name: 'b', x: 2 }], ['l: - a', 'l[b].x: 1 → 2']],
  ['a check moves and is edited', [home, cart, db], [cart, db, { ...home, interval: '5s' }], ['l: home moves from [0] to [2]', 'l[home].interval: 1m → 5s']],
  ['the first value is removed', ['a', 'b', 'c'], ['b', 'c'], ['l[0]: - a']],
  ['one value is removed and one is added', ['a', 'b'], ['b', 'c'], ['l[0]: - a', 'l[1]: + c']],
  ['a value is replaced', ['-w', '80', '-c', '90'], ['-w', '70', '-c', '90'], ['l[1]: 80 → 70']],
  ['a limit gets the former value of another', ['-w', '80', '-c', '90'], ['-w', '90', '-c', '95'], ['l[1]: 80 → 90', 'l[3]: 90 → 95']],
  ['two limits are swapped', ['-w', 10, '-c', 20], ['-w', 20, '-c', 10], ['l[1]: 10 → 20', 'l[3]: 20 → 10']],
  ['one of two equal values is replaced', ['x', 'a', 'a'], ['x', 'b', 'a'], ['l[1]: a → b']],
  ['an option is added', ['x', '/var'], ['x', '-v', '/var'], ['l[1]: + -v']],
  ['a value that occurs twice', ['a', 'a', 'b'], ['a', 'b'], ['l[1]: - a']],
  ['a route is put first', [dba, ops], [nobody, dba, ops], [`l[0]: + ${json(nobody)}`]],
  ['a route is put before an edited one', [ops], [nobody, { ...ops, delay: '2m' }], [`l[0]: + ${json(nobody)}`, 'l[1].delay: 1m → 2m']],
  ['the most similar route is the edited one', [{ receiver: 'ops' }, ops], [{ ...ops, delay: '2m' }], ['l[0]: - {"receiver":"ops"}', 'l[0].delay: 1m → 2m']],
  ['a route is replaced', [dba], [nobody], [`l[0]: - ${json(dba)}`, `l[0]: + ${json(nobody)}`]],
  ['the order of routes matters', [dba, ops, nobody], [nobody, dba, ops], [`l: ${json(nobody)} moves from [2] to [0]`]],
  ['the order of keys does not', [nobody, dba], [{ match: dba.match, receiver: 'dba' }], [`l[0]: - ${json(nobody)}`]],
])('lists: %s', (_, before, after, expected) => {
  expect(linesOf(before, after, 'l')).toEqual(expected);
});

test('a very long list is compared by position only if its changes are far apart', () => {
  const long = Array.from({ length: 600 }, (_, at) => at);
  expect(linesOf(long, long.toSpliced(7, 1), 'l')).toEqual(['l[7]: - 7']);
  expect(linesOf(long, [...long.with(7, -1), 600], 'l')).toEqual(['l[7]: 7 → -1', 'l[600]: + 600']);
});

test('a hidden value is marked as changed only if it differs from that of the same check', () => {
  const check = (id: string, token: string) => ({ id, http: 'http://shop/', header: { 'X-Token': [token] } });
  const shownChange = (...versions: object[][]) => {
    const [before, after] = versions.map((checks) => json({ name: 'shop', checks }));
    const change = hiddenChange({ before: before!, after: after! }, false, true);
    return linesOf(JSON.parse(change.before), JSON.parse(change.after));
  };
  const stored = [check('home', 'first-secret'), check('cart', 'second-secret')];
  expect(shownChange(stored, [check('cart', 'second-secret')])).toEqual(['checks: - home']);
  expect(shownChange(stored, [check('cart', 'first-secret')])).toEqual([
    'checks: - home',
    'checks[cart].header.X-Token[0]: (hidden) → (hidden, changed)',
  ]);
});

test("a receiver's hidden entry can be removed, replaced or moved", () => {
  const shownChange = (urls: string[]) => {
    const before = { urls: ['a://1', 'a://2', 'a://3'] };
    return linesOf(hideSecrets(before), hideSecrets({ urls }, before));
  };
  expect(shownChange(['a://2', 'a://3'])).toEqual([expect.stringMatching(/: - \(hidden\)$/)]);
  expect(shownChange(['a://1', 'a://2', 'a://4'])).toEqual(['urls[2]: (hidden) → (hidden, changed)']);
  expect(shownChange(['a://2', 'a://3', 'a://1'])).toEqual(['urls[2]: (hidden) → (hidden, changed)']);
});

test.each([
  ['/cart?token=first', '/cart?token=(hidden)'],
  ['/home?token=second', '/home?token=(hidden, changed)'],
  ['/cart?token=second', '/cart?token=(hidden, changed)'],
  ['/home?token=first/more', '/home?token=(hidden, changed)'],
])('a change from /home?token=first to %s is shown as %s', (path, shown) => {
  const [before, after] = ['/home?token=first', path].map((each) => json({ http: `http://shop${each}` }));
  const change = hiddenChange({ before: before!, after: after! }, false, true);
  expect(JSON.parse(change.after).http).toBe(`http://shop${shown}`);
});

test.each([
  [['-t', '40', 'guess'], ['args[3]']],
  [['-t', '-v', 'guess'], []],
])("a reviewer's arguments %j leave %j uncompared", (args, keys) => {
  const receiver = (more: string[]) => ({ name: 'sms', type: 'exec' as const, args: ['/bin/sms', ...more] });
  const stored = { receivers: [receiver(['-t', '30', 'send'])] };
  const { uncompared } = withoutGuesses({ receivers: [receiver(args)] }, stored);
  expect(uncompared.flatMap((each) => each.keys)).toEqual(keys);
});
