import { expect, test } from 'vitest';
import { member, startApi } from '../harness.ts';

test('members that are not alive come first, then the slowest', async () => {
  const api = await startApi();
  api.members.push(member('near'), member('far'), member('lost', { state: 'suspect' }));
  const status = (await api.request('/v1/status/gossip')).json() as { Members: Array<{ Name: string }> };
  expect(status).toMatchObject({ Agent: 'client1', Counts: { alive: 3, suspect: 1 }, HealthScore: 0 });
  expect(status.Members.map(({ Name }) => Name)).toEqual(['lost', 'far', 'near', 'client1']);
  expect(status.Members[2]).toMatchObject({ State: 'alive', RttMs: 1000.02 });
  expect(status.Members[3]).toMatchObject({ RttMs: null });
});
