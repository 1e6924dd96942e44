import { expect, test } from 'vitest';
import type { ClusterStatus } from '../../../agent/api/http/ui/cluster-status-schemas.ts';
import { describeTrouble } from '../../../agent/ui/data/trouble.ts';

function status(leader: string, ...states: string[]): ClusterStatus {
  const servers = states.map((State, at) => ({ Name: `s${at}`, Address: '', State, Since: '', Page: '' }));
  const agent = { Time: '', Agent: 'web-1', Datacenter: 'dc1', Version: '', Error: '', ConnectedTo: '' };
  return { ...agent, IsRemote: false, Leader: leader, Term: 1, LastOffset: 0, Log: '', Servers: servers };
}

function titleOf(found: ClusterStatus | null, silentMs = 0): string | undefined {
  return describeTrouble({ status: found, isLost: silentMs > 0, silentMs, leaderlessMs: 0 })?.title;
}

test('the page says why nothing is recorded', () => {
  expect(titleOf(status('s0', 'alive', 'alive', 'failed'))).toBeUndefined();
  expect(titleOf(status('', 'alive', 'failed', 'failed'))).toBe(
    '2 of 3 servers are gone: nothing is recorded',
  );
  expect(titleOf(status('', 'failed'))).toBe('The only server is gone: nothing is recorded');
  expect(titleOf(status(''))).toBe('No server is known: nothing is recorded');
  expect(titleOf(status('', 'alive', 'suspect', 'failed'))).toBe('The servers are electing a leader');
});

test('a remote agent, which lists no servers, tells a lost connection from a missing leader', () => {
  const remote = { ...status(''), IsRemote: true };
  expect(titleOf(remote)).toBe('The servers have no leader: nothing is recorded');
  expect(titleOf({ ...remote, Error: 'timeout' })).toMatch(/^This remote agent reaches no server/);
});

test('the page says that its agent is gone, but not after a single lost request', () => {
  const healthy = status('s0', 'alive');
  expect(titleOf(healthy, 2_000)).toBeUndefined();
  expect(titleOf(healthy, 20_000)).toBe('The agent web-1 does not respond');
  expect(titleOf(null, 1)).toBe('This agent does not respond');
});

test('a long time without a leader and an agent without a connection are not shown as an election', () => {
  const leaderless = status('', 'alive', 'alive', 'alive');
  expect(
    describeTrouble({ status: leaderless, isLost: false, silentMs: 0, leaderlessMs: 60_000 }),
  ).toMatchObject({
    kind: 'no quorum',
    title: 'The servers have no leader: nothing is recorded',
  });
  expect(titleOf({ ...leaderless, Error: 'connection refused' })).toBe('The agent web-1 reaches no server');
});
