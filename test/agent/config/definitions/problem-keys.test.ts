import { expect, test } from 'vitest';
import { readDefinitions } from '../../../../agent/config/definitions/definitions.ts';
import { formatProblem, Problems } from '../../../../agent/config/problems.ts';
import { parseConfigText } from '../../../../agent/config/sources/parse.ts';

function messagesOf(text: string): string {
  const problems = new Problems();
  readDefinitions(parseConfigText('a.yaml', text, problems)!, { complete: false }, problems);
  return problems.sorted(['a.yaml']).map(formatProblem).join('\n');
}

test.each(['0', '1.5', '101%', '0%', 'half', '[2]'])('min_passing: %s is an error with its line', (value) => {
  expect(messagesOf(`services:\n- {name: a, min_passing: ${value}}`)).toMatch(
    /^a.yaml:2:.*error: .*min_passing/,
  );
});

test('a heartbeat of the node gets a warning until it has affects_discovery', () => {
  expect(messagesOf('checks: [{id: a, ttl: 25h}]')).toMatch(/warning: .*affects_discovery: false/);
  expect(messagesOf('checks: [{id: a, ttl: 25h, affects_discovery: true, start_period: 0s}]')).toBe('');
  expect(messagesOf('services: [{name: a, min_passing: 50%, check: {ttl: 25h}}]')).toBe('');
});
