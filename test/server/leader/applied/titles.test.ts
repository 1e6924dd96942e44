import { expect, test } from 'vitest';
import { fullAccess } from '../../../../proto/acl/access.ts';
import { encode } from '../../../../proto/encoding/codec.ts';
import { parseAppliedDefinition } from '../../../../proto/schema/definitions/applied.ts';
import { notifyConfigOf } from '../../../../proto/schema/notify/config-of.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { hostsOf } from '../../../../server/api/lists/hosts.ts';
import { planRemoval } from '../../../../server/leader/applied/plan.ts';
import { stillPublishedWarnings } from '../../../../server/leader/applied/status-page-plan.ts';
import { toJson } from '../../../../server/notify/deliver/receivers/common/notification-json.ts';
import { heldBackLines } from '../../../../server/notify/word/context-text.ts';
import { notificationOf } from '../../../../server/notify/word/render.ts';
import { recordsIn } from '../../../../server/state/fsm/restore-snapshot.ts';
import { viewState } from '../../../../server/state/fsm/snapshot.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { finish } from './sources.ts';

const job = (name: string, title?: string) => ({ name, title, every: '1h' });

function clusterWith(jobs: object[]): FsmHarness {
  const harness = new FsmHarness();
  harness.define({ cron_jobs: jobs });
  return harness;
}

test.each([' ', '\u200b', 'a\nb', '\u001b[31m', 'a\u202eb', '\ud800a', 'a'.repeat(81), `\${env:HOME}`])(
  'the title %j is refused at its key',
  (title) => {
    const errors = [{ path: ['title'] }];
    expect(parseAppliedDefinition('cron_jobs', job('a', title))).toMatchObject({ ok: false, errors });
  },
);

test('a title is changed and removed without touching the check or the runs', () => {
  const harness = clusterWith([job('a', 'Old')]);
  const { catalog, cronRuns } = harness.fsm.state;
  const [check, run] = [catalog.check('a', 'run'), cronRuns.get('a')];
  for (const title of ['Büro', undefined]) {
    harness.define({ cron_jobs: [job('a', title)] });
    expect(catalog.node('a')!.title).toBe(title);
    expect(catalog.check('a', 'run')).toBe(check);
    expect(cronRuns.get('a')).toBe(run);
  }
});

test('a restore brings back the titles of its snapshot', () => {
  const old = clusterWith([job('a', 'Old'), job('b'), job('c', 'Gone')]);
  const records = encode(recordsIn(1, encode(viewState(old.fsm.state).records), commandLevels.supported));
  const harness = clusterWith([job('a', 'New'), job('b', 'New')]);
  harness.commit({ kind: 'restore.begin', id: 'r' });
  harness.commit({ kind: 'restore.piece', id: 'r', number: 1, records });
  harness.commit({ kind: 'restore.finish', id: 'r', pieces: 1 });
  expect(harness.fsm.state.catalog.nodes().map(({ title }) => title)).toEqual(['Old', undefined, 'Gone']);
});

test('lists are sorted by what is shown, without regard to case and accents', () => {
  const { fsm } = clusterWith([job('Online-shop'), job('blog'), job('api'), job('z', 'Ärzte')]);
  const hosts = hostsOf(fsm.state, { node: '', service: '', kind: '' }, fullAccess);
  expect([...hosts].map(({ node }) => node.name)).toEqual(['api', 'z', 'blog', 'Online-shop']);
});

test('messages have the title, and programs also get the name', () => {
  const { catalog } = clusterWith([job('a', 'x.org'), job('b', 'x.org')]).fsm.state;
  const alerts = ['a', 'b'].map((node) => ({
    ...{ node, service: '', serviceName: '', check: 'run', name: 'Cron job', labels: {}, offset: 1 },
    ...{ status: 'critical', output: 'The job failed', sinceWallMs: 0, resolvedWallMs: null },
  }));
  const ids = { sequence: 1, receiver: 'ops', incident: 'a', lane: '', number: 1, createdWallMs: 0 };
  const notice = { ...ids, kind: 'firing', severity: 'critical', alerts, total: 2 } as const;
  expect(
    toJson(notificationOf(notice, notifyConfigOf({}), { logId: '', linkKey: '', catalog })),
  ).toMatchObject({
    Title: 'x.org and x.org have failed',
    Alerts: ['a', 'b'].map((Node) => ({ Node, NodeTitle: 'x.org' })),
  });
  const subject = { ...alerts[0]!, checkName: 'Cron job', tags: [], meta: {}, datacenter: '' };
  expect(heldBackLines(catalog, [subject as never])).toEqual(['Affects: x.org']);
});

test('a removal warns only about what the status page names', () => {
  const { plan } = finish(planRemoval(clusterWith([job('a'), job('b')]).fsm.state, 'cron_jobs', ['a', 'b']));
  const page = { groups: [{ name: 'All', services: [{ node: 'a' }, { service: 'b' }] }] };
  expect(stillPublishedWarnings(JSON.stringify(page), plan)).toEqual([
    expect.stringContaining('the status page names a,'),
  ]);
});
