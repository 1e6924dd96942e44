import { expect, onTestFinished, test } from 'vitest';
import { nodeLimitsDefault } from '../../../proto/schema/node-limits.ts';
import { RateLimits } from '../../../server/leader/rate-limits.ts';
import { VirtualClock } from '../../sim/machine/clock.ts';
import { FsmHarness } from '../fsm-harness.ts';
import { contextOf } from './liveness/fixtures.ts';

test('an idle leader warns of a limited node, although no write has changed the state', async () => {
  const [clock, harness, term] = [new VirtualClock(), new FsmHarness(), new AbortController()];
  onTestFinished(() => term.abort());
  harness.alive('web-1');
  const leader = { ...contextOf(clock, harness), onChange: harness.onChange, retention: {} };
  const limits = new RateLimits(leader, nodeLimitsDefault);
  limits.start(term.signal);
  await clock.settleFor(100_000);
  const take = () => limits.take({ kind: 'node', node: 'web-1' }, { events: 0, bytes: 1e9 });
  take();
  expect(take).toThrow(expect.objectContaining({ code: 'RATE_LIMITED' }));
  await clock.settleFor(1_000);
  expect(harness.fsm.state.catalog.check('web-1', '_agent_rate_limit')?.status).toBe('warning');
});
