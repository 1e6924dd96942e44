import { expect, test } from 'vitest';
import type { ApiCheck, CatalogService } from '../../../agent/http/consul/row-schemas.ts';
import type { ApiSnapshot, SnapshotNode } from '../../../agent/http/events/event-routes-schemas.ts';
import type { ApiSilence } from '../../../agent/http/notify/silences-schemas.ts';
import { Catalog, maintenanceReason } from '../../../agent/ui/data/catalog.ts';
import { listServices } from '../../../agent/ui/data/services.ts';
import { findSilence } from '../../../agent/ui/data/silence-match.ts';
import { nodeStatus } from '../../../agent/ui/data/statuses.ts';
import type { HealthEvent } from '../../../proto/schema/event.ts';
import { draftEvent } from '../../../proto/schema/event-draft.ts';
import { noProblems, problem } from './problem.ts';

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
  const change = { Node: 'web-1', Check: 'http', To: 'critical', Output: '503' };
  expect(catalog.apply(event({ Kind: 'check.changed', ...change }))).toBe(true);
  expect([...catalog.nodes.get('web-1')!.checks.values()]).toMatchObject([
    { status: 'critical', output: '503', sinceMs: Date.parse('2026-12-21T03:13:00.000Z') },
  ]);
  expect(listServices(catalog, null)).toMatchObject([{ name: 'shop', good: 0, status: 'critical' }]);
});

test('events with too little data require a new snapshot', () => {
  const catalog = new Catalog(snapshot(['web-1'], []));
  expect(catalog.apply(event({ Kind: 'node.joined', Node: 'web-2' }))).toBe(false);
  expect(catalog.apply(event({ Kind: 'check.added', Node: 'web-1', Check: 'new' }))).toBe(false);
  expect(catalog.apply(event({ Kind: 'check.changed', Node: 'web-1', Check: 'new' }))).toBe(false);
  expect(catalog.apply(event({ Kind: 'leader.elected', Node: 'web-1' }))).toBe(true);
});

test('the status of a node follows its failure and recovery, and the list of missing nodes', () => {
  const catalog = new Catalog(snapshot(['web-1'], [check('web-1', 'http', 'critical')]));
  const node = catalog.nodes.get('web-1')!;
  catalog.apply(event({ Kind: 'node.failed', Node: 'web-1', To: 'failed' }));
  expect(nodeStatus(node, new Set())).toBe('failed');
  catalog.apply(event({ Kind: 'node.recovered', Node: 'web-1', To: 'alive' }));
  expect(nodeStatus(node, new Set())).toBe('critical');
  expect(nodeStatus({ ...node, state: 'left' }, new Set(['web-1']))).toBe('missing');
});

test('a failure during maintenance shows the reason for the maintenance', () => {
  const maintenance = { ...check('web-1', '_node_maintenance', 'maintenance'), Notes: 'new disk' };
  const catalog = new Catalog(snapshot(['web-1'], [check('web-1', 'http', 'critical'), maintenance]));
  expect(maintenanceReason(catalog.nodes.get('web-1')!, '')).toBe('new disk');
  expect(nodeStatus(catalog.nodes.get('web-1')!, new Set())).toBe('maintenance');
});

test('maintenance that starts and ends is applied without loading the catalog again', () => {
  const catalog = new Catalog(snapshot(['web-1'], [check('web-1', 'http', 'critical', 'shop')]));
  const ofShop = { Node: 'web-1', Service: 'shop', Check: '_service_maintenance:shop' };
  expect(catalog.apply(event({ Kind: 'maintenance.started', ...ofShop, Output: 'update' }))).toBe(true);
  expect(maintenanceReason(catalog.nodes.get('web-1')!, 'shop')).toBe('update');
  expect(catalog.apply(event({ Kind: 'maintenance.ended', ...ofShop }))).toBe(true);
  expect(maintenanceReason(catalog.nodes.get('web-1')!, 'shop')).toBeUndefined();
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
  const node = catalog.nodes.get('web-1')!;
  const reason = (fields: Partial<ApiSilence>) =>
    findSilence([{ ...silence, ...fields }], { node, check: node.checks.get('http') })?.Reason;
  expect(reason({ Node: 'WEB-*' })).toBe('known');
  expect(reason({ Service: 'shop', Check: 'http' })).toBe('known');
  expect(reason({ Service: 'other' })).toBeUndefined();
  expect(reason({ Node: 'web-1', ActiveUntil: '' })).toBeUndefined();
});

test('services count the instances of hosts that were shut down, and are critical below min_passing', () => {
  const catalog = new Catalog(snapshot(['web-1', 'web-2', 'web-3', 'web-4'], []));
  const Services = [
    { Name: 'shop', Healthy: 4, Expected: 5 },
    { Name: 'wiki', Healthy: 0, Expected: 1 },
  ];
  expect(listServices(catalog, { ...noProblems, Services })).toMatchObject([
    { name: 'shop', good: 4, expected: 5, status: 'degraded' },
    { name: 'wiki', good: 0, expected: 1, status: 'critical' },
  ]);
  const Problems = [problem({ Kind: 'service', ServiceName: 'shop' })];
  expect(listServices(catalog, { ...noProblems, Services, Problems })[0]!.status).toBe('critical');
});
