/**
 * The agents that `AgentHarness` has started in this process and not yet stopped. It has its own module so
 * that `test/setup.ts` need not load the whole agent.
 */
export const runningAgents = new Set<object>();
