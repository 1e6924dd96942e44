import { expect, test } from 'vitest';
import { missedBy } from '../../../../../server/notify/records/missed-alerts.ts';
import { chat, Teams, target } from '../../teams.ts';

test('each outage that a warning has named gets an end with a key of its own', () => {
  const routes = [{ receiver: 'shop', match: { node: 'blog' } }];
  const run = new Teams([target('blog')], {
    routes,
    receivers: [chat('ops'), chat('shop', { default: false })],
  });
  run.unreachable.add('shop');
  for (let outage = 0; outage < 2; outage++) {
    run.turn('blog', 'critical', 30);
    run.core.adopt('ops', missedBy(run.fsm.fsm.state, 'shop', ['shop'], run.fsm.clusterMs));
    run.seconds(10);
    run.turn('blog', 'passing', 30);
  }
  const ends = run.sent.filter(({ receiver }) => receiver === 'ops').map((each) => run.render(each));
  expect(ends.map(({ kind }) => kind)).toEqual(['resolved', 'resolved']);
  expect(ends[0]!.key).not.toBe(ends[1]!.key);
});
