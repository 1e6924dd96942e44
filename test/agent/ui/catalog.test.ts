import { expect, test } from 'vitest';
import type { ApiCheck, CatalogService } from '../../../agent/http/consul/row-schemas.ts';
import type { ApiSnapshot, SnapshotNode } from '../../../agent/http/events/event-routes-schemas.ts';
import type { ApiSilence } from '../../../agent/http/notify/silences-schemas.ts';
import { Catalog } from '../../../agent/ui/data/catalog.ts';
import { groupProblems } from '../../../agent/ui/data/problem-groups.ts';
import { findProblems, nodeStatus } from '../../../agent/ui/data/problems.ts';
import { listServices } from '../../../agent/ui/data/services.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';

const time = '2026-12-21T03:12:00.000Z';

function check(Node: string, CheckID: string, RollcallStatus: string, ServiceID = ''): ApiCheck {
  const texts = { Name: `${CheckID} check`, Notes: '', Output: `${CheckID} of ${Node}`, Type: 'http' };
  const service = { ServiceID, ServiceName: ServiceID, ServiceTags: [] as readonly string[] };
  return {
    Node,
    CheckID,
    RollcallStatus,
    ...texts,
    ...service,
    Definition: {},
    LastChange: time,
  } as ApiCheck;
}

const shop: Partial<CatalogService> = {
  Address: '10.0.0.1',
  ServiceID: 'shop',
  ServiceName: 'shop',
  ServiceTags: ['http'],
  ServiceAddress: '',
  ServicePort: 80,
};

function snapshot(nodes: readonly string[], checks: readonly ApiCheck[]): ApiSnapshot {
  return {
    Offset: 7,
    Log: 'log-1',
    Nodes: nodes.map((Node) => ({ Node, Address: '10.0.0.1', Meta: null, State: 'alive' }) as SnapshotNode),
    Services: nodes.map((Node) => ({ ...shop, Node }) as CatalogService),
    Checks: [...nodes.map((node) => check(node, 'serfHealth', 'passing')), ...checks],
  };
}

function event(fields: Partial<HealthEvent> & Pick<HealthEvent, 'Kind'>): HealthEvent {
  return { Schema: 1, Offset: 8, Time: '2026-12-21T03:13:00.000Z', ...draftEvent(fields), ...fields };
}

test('a change of a check is applied without loading the catalog again', () => {
  const catalog = new Catalog(snapshot(['web-1'], [check('web-1', 'http', 'passing', 'shop')]));
  expect(findProblems(catalog)).toEqual([]);
  const change = { Node: 'web-1', Check: 'http', To: 'critical', Output: '503' };
  expect(catalog.apply(event({ Kind: 'check.changed', ...change }))).toBe(true);
  expect(findProblems(catalog)).toMatchObject([
    { status: 'critical', output: '503', sinceMs: Date.parse('2026-12-21T03:13:00.000Z') },
  ]);
  expect(listServices(catalog)).toMatchObject([{ name: 'shop', good: 0, status: 'critical' }]);
});

test('events with too little data require a new snapshot', () => {
  const catalog = new Catalog(snapshot(['web-1'], []));
  expect(catalog.apply(event({ Kind: 'node.joined', Node: 'web-2' }))).toBe(false);
  expect(catalog.apply(event({ Kind: 'check.added', Node: 'web-1', Check: 'new' }))).toBe(false);
  expect(catalog.apply(event({ Kind: 'check.changed', Node: 'web-1', Check: 'new' }))).toBe(false);
  expect(catalog.apply(event({ Kind: 'leader.elected', Node: 'web-1' }))).toBe(true);
});

test('a failed node is one problem, and its checks are not counted', () => {
  const checks = [check('web-1', 'http', 'critical'), check('web-2', 'http', 'warning')];
  const catalog = new Catalog(snapshot(['web-1', 'web-2'], checks));
  catalog.apply(event({ Kind: 'node.failed', Node: 'web-1', To: 'failed' }));
  expect(findProblems(catalog).map(({ node, status }) => [node.name, status])).toEqual([
    ['web-1', 'failed'],
    ['web-2', 'warning'],
  ]);
  catalog.apply(event({ Kind: 'node.recovered', Node: 'web-1', To: 'alive' }));
  expect(findProblems(catalog).map(({ status }) => status)).toEqual(['critical', 'warning']);
});

test('a failure during maintenance shows the reason for the maintenance', () => {
  const maintenance = { ...check('web-1', '_node_maintenance', 'maintenance'), Notes: 'new disk' };
  const catalog = new Catalog(snapshot(['web-1'], [check('web-1', 'http', 'critical'), maintenance]));
  expect(findProblems(catalog)).toMatchObject([{ status: 'critical', expected: 'Maintenance: new disk' }]);
  expect(nodeStatus(catalog.nodes.get('web-1')!)).toBe('maintenance');
});

test('maintenance that starts and ends is applied without loading the catalog again', () => {
  const catalog = new Catalog(snapshot(['web-1'], [check('web-1', 'http', 'critical', 'shop')]));
  const ofShop = { Node: 'web-1', Service: 'shop', Check: '_service_maintenance:shop' };
  expect(catalog.apply(event({ Kind: 'maintenance.started', ...ofShop, Output: 'update' }))).toBe(true);
  expect(findProblems(catalog)).toMatchObject([{ expected: 'Maintenance: update' }]);
  expect(catalog.apply(event({ Kind: 'maintenance.ended', ...ofShop }))).toBe(true);
  expect(findProblems(catalog)).toMatchObject([{ expected: undefined }]);
});

test('a silence applies to what it names, and only while it is active', () => {
  const catalog = new Catalog(snapshot(['web-1'], [check('web-1', 'http', 'critical', 'shop')]));
  const empty = {
    ID: 's1',
    Node: '',
    Service: '',
    Check: '',
    Tag: '',
    Labels: {},
    For: '2h',
    Cron: '',
    Timezone: '',
    Start: '',
    End: '',
  };
  const silence = { ...empty, By: 'anna', Reason: 'known', ActiveUntil: time, Next: '' };
  const reasons = (fields: Partial<ApiSilence>) =>
    findProblems(catalog, [{ ...silence, ...fields }]).map(({ expected }) => expected);
  expect(reasons({ Node: 'WEB-*' })).toEqual(['Silenced by anna: known']);
  expect(reasons({ Service: 'shop', Check: 'http' })).toEqual(['Silenced by anna: known']);
  expect(reasons({ Service: 'other' })).toEqual([undefined]);
  expect(reasons({ Node: 'web-1', ActiveUntil: '' })).toEqual([undefined]);
});

test('the same failure on many nodes becomes one entry', () => {
  const names = ['web-1', 'web-2', 'web-3', 'web-4', 'web-5'];
  const checks = names.map((name) => check(name, 'http', 'critical', 'shop'));
  const catalog = new Catalog(snapshot(names, [...checks, check('web-1', 'disk', 'critical')]));
  const groups = groupProblems(findProblems(catalog));
  expect(groups.map(({ problems }) => problems.length).sort()).toEqual([1, 5]);
  expect(groups.find(({ problems }) => problems.length === 5)?.title).toBe('http check');
});
