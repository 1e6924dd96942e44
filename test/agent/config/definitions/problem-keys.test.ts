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
