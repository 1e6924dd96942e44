/** Setup for the test files that share a worker, and therefore their modules. */
import { afterAll, expect } from 'vitest';
import { runningAgents } from './agent/running-agents.ts';
import './resolve-directly.js';

// An agent that keeps running uses the time budget of `proto/runtime/slices/scheduler.ts`, which stalls the
// simulations of later files.
afterAll(() => {
  const { size } = runningAgents;
  runningAgents.clear();
  expect(size, 'agents that still run; vitest ignores an `afterAll` inside a hook').toBe(0);
});
