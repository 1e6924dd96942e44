import { expect, test } from 'vitest';
import { encode } from '../../../../proto/encoding/codec.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { pingCommand } from '../../../../server/leader/applied/cron-jobs.ts';
import { recordsIn } from '../../../../server/state/fsm/restore-snapshot.ts';
import { viewState } from '../../../../server/state/fsm/snapshot.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { cronReport } from './cron-report.ts';

const home = { id: 'home', http: 'https://blog.example.com/', interval: '30s' };
const blog = { name: 'blog', checks: [home] };

function withFailingBlog(): FsmHarness {
  const harness = new FsmHarness();
  const { index: revision } = harness.define({
    targets: [{ ...blog, checks: [home, { ...home, id: 'feed' }] }],
  });
  const update = {
    target: 'blog',
    revision,
    check: 'home',
    status: 'critical',
    output: '500',
    evidence: null,
  };
  harness.commit({ kind: 'targets.results', updates: [update] });
  harness.newEvents();
  return harness;
}

test('a changed target keeps the status of its checks, and results for its old definition are ignored', () => {
  const harness = withFailingBlog();
  const { revision } = harness.fsm.state.applied.targets.get('blog')!;
  harness.define({ targets: [{ ...blog, checks: [{ ...home, interval: '1m' }] }] });
  const updates = ['home', 'feed'].map((check) => ({
    target: 'blog',
    revision,
    check,
    status: 'passing',
    output: '',
    evidence: null,
  }));
  harness.commit({ kind: 'targets.results', updates });
  expect(harness.newEvents()).toEqual(['definitions.applied >', 'check.removed pending>']);
  expect(harness.fsm.state.catalog.checksOf('blog')).toMatchObject([
    { id: 'home', status: 'critical', output: '500' },
  ]);
});

test('pruning a target removes its node and ends its problem, and the event says who did it', () => {
  const harness = withFailingBlog();
  harness.define({ fleet_checks: [{ id: 'disk', disk: '/', interval: '1m' }] }, true);
  expect(harness.events[0]!.Output).toBe('ann added fleet check disk; removed target blog');
  expect(harness.fsm.state.catalog.node('blog')).toBeUndefined();
  expect(harness.fsm.state.problems.get('blog')!.get('home')!.ended).not.toBeNull();
});

test.each([
  [
    {
      targets: [
        { ...blog, name: 'new' },
        { ...blog, name: 'WEB-1' },
      ],
    },
    'the name "WEB-1" is taken by a node, web-1',
  ],
  [{ cron_jobs: [{ name: 'blog', every: '1h' }] }, 'the name "blog" is taken by one of the targets'],
  [
    { targets: [{ ...blog, name: 'x' }], cron_jobs: [{ name: 'X', every: '1h' }] },
    'cron_jobs[0]: the name "X" is used twice',
  ],
  [
    { targets: [{ name: 'x', checks: [{ ...home, interval: 30 }] }] },
    'targets[0].checks.0.interval: needs a unit',
  ],
  [
    { fleet_checks: [{ ...home, service_id: 'web', deregister_critical_service_after: '1m' }] },
    'needs affects_discovery: true',
  ],
  [{ fleet_checks: Array.from({ length: 501 }, (_, n) => ({ ...home, id: `${n}` })) }, 'the limit is 500'],
])('an apply with an error stores nothing: %#', (definitions, message) => {
  const harness = withFailingBlog();
  harness.alive('web-1');
  const { index } = harness.fsm.state;
  expect(() => harness.define(definitions)).toThrow(message);
  expect(harness.fsm.state.index).toBe(index);
});

test('with prune, a cron job can take the name of a target', () => {
  const harness = withFailingBlog();
  harness.define({ cron_jobs: [{ name: 'blog', every: '1h' }] }, true);
  expect(harness.fsm.state.catalog.checksOf('blog').map(({ id }) => id)).toEqual(['run']);
  expect(harness.fsm.state.cronRuns.size).toBe(1);
});

test('neither the catalog API nor an agent can change a target', () => {
  const harness = withFailingBlog();
  const node = {
    name: 'blog',
    id: '',
    address: '',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: null,
    skipUpdate: true,
  };
  const results = [
    harness.commit({ kind: 'catalog.register', node, service: null, checks: [] }),
    harness.commit({ kind: 'catalog.deregister', node: 'blog', serviceId: '', checkId: 'home' }),
    harness.commit({ kind: 'catalog.deregister', node: 'blog', serviceId: '', checkId: '' }),
    harness.alive('blog'),
    harness.journal('blog', []),
  ];
  expect(results.map(({ error }) => error?.code)).toEqual([
    'BAD_REQUEST',
    'BAD_REQUEST',
    'BAD_REQUEST',
    'NAME_TAKEN',
    'NAME_TAKEN',
  ]);
  expect(harness.newEvents()).toEqual([]);
});

test('a restore brings back the definitions, and keeps the newer statuses, problems and URLs', () => {
  const definitions = { targets: [blog], cron_jobs: [{ name: 'backup', every: '24h' }] };
  const old = new FsmHarness();
  old.define(definitions);
  const records = encode(recordsIn(1, encode(viewState(old.fsm.state).records), commandLevels.supported));
  const harness = withFailingBlog();
  harness.define({ cron_jobs: [...definitions.cron_jobs, { name: 'later', every: '1h' }] });
  const { secret } = harness.fsm.state.cronRuns.get('backup')!;
  const ping = pingCommand(harness.fsm.state, cronReport(secret, { signal: 'fail' }), harness.wallMs)!;
  harness.commit({ kind: 'cron.ping', ...ping });
  const { expectedWallMs } = harness.fsm.state.cronRuns.get('backup')!;
  harness.commit({ kind: 'restore.begin', id: 'r' });
  harness.commit({ kind: 'restore.piece', id: 'r', number: 1, records });
  harness.commit({ kind: 'restore.finish', id: 'r', pieces: 1 });
  const { catalog, problems, cronRuns } = harness.fsm.state;
  const rows = ['blog', 'backup', 'later'].flatMap((node) => catalog.checksOf(node));
  expect(rows.map(({ node, id, status }) => `${node}/${id} ${status}`)).toEqual([
    'blog/home critical',
    'backup/run critical',
  ]);
  expect(rows.map(({ node, id }) => problems.get(node)!.get(id)!.ended)).toEqual([null, null]);
  expect([...cronRuns.values()]).toMatchObject([{ name: 'backup', secret, expectedWallMs }]);
});
