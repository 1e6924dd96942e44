import { expect, test } from 'vitest';
import { offsetBefore, periodWarning } from '../../../../agent/cli/events/period.ts';
import { Api } from '../../../../agent/cli/http-api.ts';
import { fakeAgent } from '../harness.ts';

test('the search for the start of a period continues past events of a clock that was set back, and then stops', async () => {
  const newestFirst = Array.from({ length: 3_000 }, (_, at) => {
    const Offset = 3_000 - at;
    const isSetBack = Offset > 2_450 && Offset < 2_900;
    return { Event: { Offset, Time: new Date(isSetBack ? 0 : Offset) } };
  });
  const agent = await fakeAgent(({ query }) => {
    const before = Number(query.get('before')) || Infinity;
    const Events = newestFirst
      .filter(({ Event }) => Event.Offset < before && Event.Time >= new Date(query.get('since') ?? 0))
      .slice(0, Number(query.get('limit')));
    return { body: { Events, Offset: 3_000, Before: Events.at(-1)?.Event.Offset ?? 0 } };
  });
  const [api, { signal }] = [new Api(agent.address), new AbortController()];
  expect(await offsetBefore(api, { since: 2_200 }, signal)).toBe(2_199);
  expect(await offsetBefore(api, { since: 4_000 }, signal)).toBe(3_000);
  expect(await offsetBefore(api, { since: 2_200, until: 2_250, last: 2 }, signal)).toBe(2_247);
});

test('a period that begins before the oldest event of a trimmed log gets a warning', async () => {
  const Since = '2020-01-02T00:00:00.000Z';
  const api = new Api((await fakeAgent(() => ({ body: { Events: [], Before: 0, Since } }))).address);
  expect(await periodWarning(api, { since: Date.parse('2020-01-01') })).toContain(`begins at ${Since}`);
  expect(await periodWarning(api, { since: Date.parse('2020-01-03') })).toBe('');
});
