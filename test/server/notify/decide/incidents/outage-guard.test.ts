import { expect, test, vi } from 'vitest';
import {
  outageDefaults,
  outageOf,
  surveyOutages,
} from '../../../../../server/notify/decide/incidents/outage-guard.ts';
import { checkOf, FsmHarness, put, serviceOf } from '../../../fsm-harness.ts';
import { addRemote, remoteIdentityOf } from '../../../leader/liveness/remote-fixtures.ts';

class Fleet extends FsmHarness {
  reportDelayMs = 0;
  readonly #revisions = new Map<string, number>();

  /** `count` nodes with a service `web` (tags `all` and `v1` or `v2`) and its check. */
  constructor(count: number) {
    super();
    for (let i = 0; i < count; i++) {
      const node = `n${i}`;
      this.alive(node);
      const service = serviceOf('web', { tags: ['all', i % 2 === 0 ? 'v1' : 'v2'] });
      this.journal(node, [{ kind: 'service.put', revision: 1, observedAtWallMs: 0, service }]);
      this.#revisions.set(node, 1);
      this.web(node, 'passing');
    }
    this.wallMs += 3_600_000;
  }

  web(node: string, status: 'passing' | 'critical'): void {
    this.#put(node, 'http', status, 'web');
  }

  disk(node: string, status: 'passing' | 'critical'): void {
    this.#put(node, 'disk', status, '');
  }

  report(onlyNodes: ReadonlySet<string> | null = null) {
    const steps = surveyOutages(this.fsm.state, outageDefaults, this.wallMs, onlyNodes);
    let step = steps.next();
    while (!step.done) step = steps.next();
    return step.value;
  }

  /** Applies what the survey finds, and returns it. */
  survey() {
    const found = this.report();
    for (const { scope, total, members } of found.begun) {
      const counts = { failing: members.length, total, withinMs: outageDefaults.withinMs };
      this.commit({ kind: 'outage.begin', scope, members: [...members], ...counts });
    }
    for (const end of found.ended) this.commit({ kind: 'outage.end', ...end });
    return {
      begun: found.begun.map(({ scope, total, members }) => `${scope} ${members.length}/${total}`),
      ended: found.ended.map(({ scope }) => scope),
    };
  }

  #put(node: string, id: string, status: 'passing' | 'critical', serviceId: string): void {
    const revision = this.#revisions.get(node)! + 1;
    this.#revisions.set(node, revision);
    const record = put(revision, checkOf(id, { status, serviceId }));
    this.journal(node, [{ ...record, observedAtWallMs: this.wallMs + 1_000 - this.reportDelayMs }]);
  }
}

const names = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `n${from + i}`);

test('an outage begins when enough nodes have failed, and ends when most of them are back', () => {
  const fleet = new Fleet(20);
  for (const node of names(0, 5)) fleet.failed(node);
  expect(fleet.survey().begun).toEqual([]);
  fleet.failed('n5');
  expect(fleet.survey()).toEqual({ begun: ['datacenter dc1 6/20'], ended: [] });
  expect(fleet.events.at(-1)).toMatchObject({
    Kind: 'outage.started',
    Output: 'datacenter dc1: 6 of 20 nodes went down or got a critical check within 60 s',
    Evidence: { Members: names(0, 6) },
  });
  const { offset } = fleet.fsm.state.outages.get('datacenter dc1')!;
  fleet.wallMs += 600_000;
  for (const node of names(0, 3)) fleet.alive(node);
  expect(fleet.survey()).toEqual({ begun: [], ended: [] });
  fleet.alive('n3');
  expect(fleet.survey()).toEqual({ begun: [], ended: ['datacenter dc1'] });
  expect(fleet.events.at(-1)).toMatchObject({ Kind: 'outage.ended', Ref: offset });
});

test('failures that are not of the same time are no outage', () => {
  const fleet = new Fleet(20);
  for (const node of names(0, 10)) {
    fleet.failed(node);
    fleet.wallMs += 30_000;
    expect(fleet.survey().begun).toEqual([]);
  }
});

test('checks that have failed long before the servers return are an outage, because they are notified at once', () => {
  const fleet = new Fleet(10);
  fleet.commit({
    kind: 'leader.elected',
    node: 's1',
    nodeId: '',
    term: 2,
    leaderlessSinceWallMs: fleet.wallMs - 1_800_000,
  });
  fleet.reportDelayMs = 600_000;
  for (const node of names(0, 10)) fleet.disk(node, 'critical');
  expect(fleet.survey().begun).toEqual(['datacenter dc1 10/10']);
});

test('failures of one kind of service are an outage of its tag', () => {
  const fleet = new Fleet(20);
  for (const node of names(0, 20).filter((_, i) => i % 2 === 0)) fleet.web(node, 'critical');
  expect(fleet.survey().begun).toEqual(['tag v1 10/10']);
});

test('further failures of an outage do not begin another one', () => {
  const fleet = new Fleet(20);
  for (const node of names(0, 8)) fleet.failed(node);
  expect(fleet.survey().begun).toEqual(['datacenter dc1 8/20']);
  for (const node of names(8, 20)) fleet.web(node, 'critical');
  expect(fleet.survey()).toEqual({ begun: [], ended: [] });
});

test('an outage that lasts a day is the normal state', () => {
  const fleet = new Fleet(10);
  for (const node of names(0, 10)) fleet.disk(node, 'critical');
  expect(fleet.survey().begun).toEqual(['datacenter dc1 10/10']);
  fleet.wallMs += 25 * 3_600_000;
  expect(fleet.survey().ended).toEqual(['datacenter dc1']);
  expect(fleet.survey().begun).toEqual([]);
});

test('an alert belongs to the outage in which it began', () => {
  const fleet = new Fleet(20);
  const web = { node: 'n0', service: 'web', check: 'http', sinceWallMs: fleet.wallMs };
  expect(outageOf(fleet.fsm.state, web)).toBeNull();
  for (const node of names(0, 20).filter((_, i) => i % 2 === 0)) fleet.web(node, 'critical');
  fleet.survey();
  expect(outageOf(fleet.fsm.state, web)).toMatchObject({ scope: 'tag v1', failing: 10, total: 10 });
  expect(outageOf(fleet.fsm.state, { ...web, sinceWallMs: web.sinceWallMs - 600_000 })).toBeNull();
  expect(outageOf(fleet.fsm.state, { ...web, node: 'n1' })).toBeNull();
  expect(outageOf(fleet.fsm.state, { ...web, service: '', check: 'disk' })).toBeNull();
  expect(outageOf(fleet.fsm.state, { ...web, service: '', check: '' })).toMatchObject({ scope: 'tag v1' });
});

test('maintenance is no failure', () => {
  const fleet = new Fleet(10);
  for (const node of names(0, 10)) {
    const check = checkOf('_node_maintenance', { status: 'critical', type: 'maintenance' });
    fleet.journal(node, [put(3, check)]);
  }
  expect(fleet.survey().begun).toEqual([]);
});

test('an outage that builds up is found among the nodes of the last report and the new failures', () => {
  const fleet = new Fleet(20);
  for (const node of names(16, 20)) fleet.disk(node, 'critical');
  fleet.wallMs += 600_000;
  let report = fleet.report();
  for (const node of names(0, 6)) {
    expect(report.begun).toEqual([]);
    fleet.failed(node);
    report = fleet.report(report.recentlyFailed.add(node));
  }
  expect(report.begun).toEqual([{ scope: 'datacenter dc1', total: 20, members: names(0, 6) }]);
});

test('a survey of some nodes does not end an outage because it has not seen the others', () => {
  const fleet = new Fleet(20);
  for (const node of names(0, 8)) fleet.failed(node);
  fleet.survey();
  expect(fleet.report(new Set(['n0']))).toEqual({ begun: [], ended: [], recentlyFailed: new Set() });
});

test('a few new failures do not make the survey read all nodes, or all old failures', () => {
  const fleet = new Fleet(400);
  for (const node of names(100, 400)) fleet.disk(node, 'critical');
  fleet.wallMs += 600_000;
  const { recentlyFailed } = fleet.report();
  for (const node of names(0, 6)) {
    fleet.disk(node, 'critical');
    recentlyFailed.add(node);
  }
  const reads = vi.spyOn(fleet.fsm.state.catalog, 'node');
  expect(fleet.report(recentlyFailed).begun).toEqual([]);
  // The 6 failing nodes, and the 21 nodes of which 6 are less than 30 %.
  expect(reads).toHaveBeenCalledTimes(27);
});

test('remote hosts neither make an outage of the datacenter nor hide one', () => {
  const fleet = new Fleet(10);
  for (const node of names(10, 40)) addRemote(fleet, remoteIdentityOf(node));
  for (const node of names(10, 30)) fleet.failed(node);
  expect(fleet.survey().begun).toEqual([]);
  for (const node of names(0, 5)) fleet.disk(node, 'critical');
  expect(fleet.survey().begun).toEqual(['datacenter dc1 5/10']);
});

test('the critical checks of remote hosts are an outage of their own', () => {
  const fleet = new Fleet(10);
  for (const node of names(10, 20)) addRemote(fleet, remoteIdentityOf(node));
  const records = [{ ...put(1, checkOf('disk', { status: 'critical' })), observedAtWallMs: fleet.wallMs }];
  for (const node of names(10, 15))
    fleet.commit({ kind: 'journal', identity: remoteIdentityOf(node), journalId: node, records });
  expect(fleet.survey().begun).toEqual(['remote hosts 5/10']);
});
