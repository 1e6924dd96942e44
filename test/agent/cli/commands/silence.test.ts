import { expect, test } from 'vitest';
import { ask } from '../harness.ts';

const silence = {
  ID: '1a2b3c4d',
  Node: 'web-*',
  Service: '',
  Check: '',
  Tag: '',
  Labels: { team: 'shop' },
  By: 'ann',
  Reason: 'new kernel',
  ActiveUntil: '2026-12-24T22:00:00.000Z',
  Next: '',
};

test('silence add sends the patterns and says what they apply to', async () => {
  const answers = { 'PUT /v1/silences': { body: { ...silence, Nodes: 1, Checks: 12 } } };
  const words = ['--node', 'web-*', '--label', 'team=shop', '--for', '2h', '--reason', 'new kernel'];
  const { out, requests } = await ask(answers, ['silence', 'add', ...words, '--by', 'ann']);
  expect(out).toBe('Silence 1a2b3c4d (until 2026-12-24 22:00Z) applies to 1 node and 12 checks.\n');
  expect(JSON.parse(requests[0]!.body)).toEqual({
    Node: 'web-*',
    Labels: { team: 'shop' },
    For: '2h',
    By: 'ann',
    Reason: 'new kernel',
  });
});

test('silence list leaves out those that are over', async () => {
  const later = { ...silence, ID: 'b', ActiveUntil: '', Next: '2026-12-25T03:00:00.000Z' };
  const over = { ...silence, ID: 'c', ActiveUntil: '' };
  const answers = { 'GET /v1/silences': { body: [silence, later, over] } };
  expect((await ask(answers, ['silence', 'list'])).out).toBe(
    [
      'Id        State                    Match                 By   Reason',
      '1a2b3c4d  until 2026-12-24 22:00Z  node=web-* team=shop  ann  new kernel',
      'b         from 2026-12-25 03:00Z   node=web-* team=shop  ann  new kernel',
      '',
    ].join('\n'),
  );
  expect((await ask(answers, ['silence', 'list', '--all'])).out).toContain('c         over');
});

test('silence add needs a length and a reason', async () => {
  expect((await ask({}, ['silence', 'add', '--reason', 'x'])).error).toContain(
    "'--for <time>' not specified",
  );
  expect((await ask({}, ['silence', 'add', '--for', '2 hours', '--reason', 'x'])).error).toContain(
    'duration',
  );
});

test('silence add uses every value of a repeated option, or refuses the option', async () => {
  const answers = { 'PUT /v1/silences': { body: { ...silence, Nodes: 0, Checks: 12 } } };
  const add = (words: string) => ask(answers, `silence add --for 2h --reason work ${words}`.split(' '));
  const { requests } = await add('--node a* --node b* --tag red');
  expect(requests.map(({ body }) => JSON.parse(body))).toMatchObject([
    { Node: 'a*', Tag: 'red' },
    { Node: 'b*', Tag: 'red' },
  ]);
  expect((await add('--label team=a --label team=b')).error).toContain('only once for "team"');
  expect((await add('--tag red --tag=')).error).toContain('--tag must not be empty');
});
