import { expect, test } from 'vitest';
import { beginAttempt, resumeAttempt } from '../../../../../server/api/acl/sso/attempt.ts';

test('an attempt lasts 15 minutes, and its time cannot be changed', () => {
  const attempt = beginAttempt('key', 'browser', 1_000);
  expect(resumeAttempt('key', 'browser', attempt.state, 901_000)).toEqual(attempt);
  expect(() => resumeAttempt('key', 'browser', attempt.state, 901_001)).toThrow('more than 15 minutes');
  for (const state of [attempt.state.replace('1000', '9000'), ''])
    expect(() => resumeAttempt('key', 'browser', state, 901_001)).toThrow('not started');
});
