import { expect, test } from 'vitest';
import { inFormWords } from '../../../agent/ui/edit/form-words.ts';
import { forms } from '../../../agent/ui/edit/forms.ts';

test.each([
  [
    'checks.0.interval: is raised to 1s, the shortest interval',
    '“Check every” is raised to 1s, the shortest interval',
  ],
  ['checks.0.retry_interval: is raised to 1s', '`retry_interval` is raised to 1s'],
  ['targets blog: depends_on: there is no node "depends_on"', '“Depends on”: there is no node "depends_on"'],
  [
    'targets a.test: from.select: no host has the name "x"',
    '“Check from these hosts”: no host has the name "x"',
  ],
  [
    'name its one host in from.select.node, or in "Check from these hosts" on the web page',
    'name its one host in “Check from these hosts”',
  ],
  [
    'checks.0.assert.body_not: is searched for as plain text: use body_not_regex',
    '“Text that the page must not contain” is searched for as plain text: use `body_not_regex` in a file',
  ],
  [
    'must not be greater than failures_before_critical',
    'must not be greater than “Failures in a row before it is down”',
  ],
  ['the name of title.example and db_1 has a timeout', 'the name of title.example and db_1 has a timeout'],
])('%s', (text, expected) => {
  expect(inFormWords(text, forms.get('website')!.fields, {})).toBe(expected);
});
