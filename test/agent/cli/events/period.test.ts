import { expect, test } from 'vitest';
import { offsetBefore } from '../../../../agent/cli/events/period.ts';
import { Api } from '../../../../agent/cli/http-api.ts';
import { fakeAgent } from '../harness.ts';

test('the search for the start of a period continues past events that were reported late, and then stops', async () => {
  const newestFirst = Array.from({ length: 3_000 }, (_, at) => {
    const Offset = 3_000 - at;
    const isLate = Offset > 2_300;
    return { Event: { Offset, Cause: isLate ? 'late' : 'check', Time: new Date(isLate ? 0 : Offset) } };
  });
  const agent = await fakeAgent(({ query }) => {
    const before = Number(query.get('before')) || Infinity;
    const Events = newestFirst
      .filter(({ Event }) => Event.Offset < before)
      .slice(0, Number(query.get('limit')));
    return { body: { Events, Before: Events.at(-1)?.Event.Offset ?? 0 } };
  });
  const [api, { signal }] = [new Api(agent.address), new AbortController()];
  expect(await offsetBefore(api, { since: 2_200 }, signal)).toBe(2_000);
  expect(await offsetBefore(api, { since: 2_200, until: 2_250, last: 2 }, signal)).toBe(2_247);
});
