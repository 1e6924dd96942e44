import { expect, test } from 'vitest';
import { ExpectedError } from '../../../../proto/errors.ts';
import { newestResults, type ResultPorts } from '../../../../server/api/lists/newest-results.ts';

const checks = ['blog', 'shop'].map((node) => ({ node, id: 'home', status: 'passing' }));

/** Asks the agents a, b and c, each of which answers with its name. `first` is what happens with agent a. */
async function ask(first: string) {
  const asked: string[] = [];
  const answer = async ({ node, checks: ids }: Parameters<ResultPorts['ask']>[0]) => {
    asked.push(node);
    const status = node === 'a' ? first : 'passing';
    if (status === 'frozen') await new Promise(() => {});
    if (status === 'too old') throw new ExpectedError('AGENT_ERROR', 'not supported');
    return { results: ids.map((id) => ({ id, status, output: node })) };
  };
  const state = {
    catalog: { node: (name: string) => ({ state: name === 'a' && first === 'failed' ? 'failed' : 'alive' }) },
    targetAgents: new Map(checks.map(({ node }) => [node, ['a', 'b', 'c']])),
  };
  const after = (_: number, run: () => void) => {
    const timer = setImmediate(run);
    return { cancel: () => clearImmediate(timer) };
  };
  const found = await newestResults(checks, 100, {
    state,
    clock: { after },
    ask: answer,
  } as unknown as ResultPorts);
  return { asked, outputs: [...found.values()].map(({ output }) => output) };
}

test('each agent is asked once for all its targets', async () => {
  expect(await ask('passing')).toEqual({ asked: ['a', 'b'], outputs: ['a', 'a'] });
});

test.each(['critical', 'frozen', 'too old', 'failed'])(
  'if one agent is %s, another gives the results',
  async (first) => {
    expect((await ask(first)).outputs).toEqual(['b', 'b']);
  },
);
