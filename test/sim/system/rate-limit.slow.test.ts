import { expect, test } from 'vitest';
import { withoutProblems } from '../../server/fsm-harness.ts';
import { WholeSystem } from './cluster.ts';

test('an agent at its rate limit keeps its changes, delivers each once, and gets only that warning', async () => {
  const system = await WholeSystem.create({ seed: 'rate-limit', servers: 1, agents: 1 });
  const limits = { nodeRowsMax: 100, eventsKeptMax: 1_600, nodeEventsPerSecond: 1 };
  for (const host of system.hosts) host.configure = (config) => ({ ...config, ...limits });
  system.start();
  await system.clock.settleFor(20_000);
  const { last } = system.referenceLog;
  const { local } = system.clients[0]!.api!;
  const outputs = Array.from({ length: 600 }, (_, at) => `${at}`);
  for (const [at, output] of outputs.entries())
    local.agentChecks.report('config', output, at % 2 ? 'critical' : 'warning');
  // Each change also writes a `problem.changed`. If those counted against the limit, the changes would need
  // twice this time.
  await system.clock.settleFor(520_000);
  const events = withoutProblems(system.referenceLog.events.slice(last)).filter(({ To }) => To !== 'pending');
  expect(events.filter(({ Check }) => Check === '_agent_config').map(({ Output }) => Output)).toEqual(
    outputs,
  );
  expect(events.filter(({ Check }) => Check !== '_agent_config')).toMatchObject([
    { Kind: 'check.added', Check: '_agent_rate_limit' },
    { Kind: 'check.removed', Check: '_agent_rate_limit' },
  ]);
});
