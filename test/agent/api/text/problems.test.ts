import { expect, test } from 'vitest';
import { expectedText, headlineOf, outputOf } from '../../../../agent/api/text/problems.ts';
import { countProblems } from '../../../../proto/wording/problem-summary.ts';
import { noProblems, problem } from '../../ui/problem.ts';

test.each([
  ['nothing', 'Everything is passing', {}],
  ['a host that was shut down', 'No open problems', { Nodes: { Alive: 4, Expected: 5 } }],
  [
    'an instance outside discovery',
    'No open problems',
    { Services: [{ Name: 'shop', Healthy: 1, Expected: 2 }] },
  ],
  ['a silenced problem', 'No open problems', { Problems: [problem({ Expected: true })] }],
  ['an acknowledged problem', '1 problem', { Problems: [problem({ AcknowledgedBy: 'Ada' })] }],
  [
    'a check and its service',
    '1 problem',
    { Problems: [problem({ ID: 'a' }), problem({ Kind: 'service', Causes: ['a'] })] },
  ],
  [
    'a service whose check fails on two hosts',
    '1 problem',
    {
      Problems: [
        problem({ Kind: 'service', ServiceName: 'shop' }),
        ...['a', 'b'].map((ID) => problem({ ID, ServiceName: 'shop' })),
      ],
    },
  ],
  [
    'a service whose cause is silenced',
    '1 problem',
    { Problems: [problem({ ID: 'a', Expected: true }), problem({ Kind: 'service', Causes: ['a'] })] },
  ],
  ['a token that reads no node', 'No hosts are visible', { Nodes: { Alive: 0, Expected: 0 } }],
])('with %s the headline is "%s"', (_, headline, fields) => {
  expect(headlineOf(countProblems({ ...noProblems, ...fields }))).toBe(headline);
});

test('the output of a host that was shut down is marked as old', () => {
  expect(outputOf(problem({ Paused: 'left', Output: 'full' }))).toBe(
    'No result since the agent last stopped. Last output: full',
  );
});

test('a service without instances does not name a check that is gone', () => {
  expect(outputOf(problem({ Kind: 'service', Paused: 'deregistered', Output: 'http is critical' }))).toBe(
    'No instance is registered now.',
  );
});

test('expected problems are counted by their reason', () => {
  const Problems = ['start_period', 'silence', 'silence', 'delay'].map((Reason) =>
    problem({ Expected: true, Withheld: { Reason, Text: '' } }),
  );
  const counts = countProblems({ ...noProblems, Problems });
  expect(headlineOf(counts)).toBe('No open problems yet');
  expect(expectedText(counts)).toBe('2 silenced, 1 failing during the start period, 1 not counted yet');
});

test.each([
  ['no_route', 'no_route', 1],
  ['parent', 'no_route', 1],
  ['cause', null, undefined],
  ['no_route', null, undefined],
  ['delay', 'no_route', undefined],
])('a service withheld by %s and its check withheld by %s count as unrouted: %s', (service, check, count) => {
  const withheld = (Reason: string | null) => (Reason === null ? null : { Reason, Text: '' });
  const Problems = [
    problem({ Kind: 'service', ServiceName: 'shop', Withheld: withheld(service) }),
    problem({ ID: 'a', ServiceName: 'shop', Withheld: withheld(check) }),
  ];
  expect(countProblems({ ...noProblems, Problems }).Unrouted).toBe(count);
});
