import { expect, test } from 'vitest';
import type { CheckRow, NodeRow } from '../../../../proto/schema/catalog.ts';
import { type HostFacts, healthOn, views } from '../../../../server/state/catalog/health.ts';

type Check = readonly [id: string, status: string, fields?: Partial<CheckRow>];

/** A host with these checks. Those whose id ends with `a` belong to the instance `a`. */
function hostOf(checks: readonly Check[], facts: Partial<HostFacts> = {}): HostFacts {
  const rows = checks.map(([id, status, fields], at) => {
    const row = { id, status, notes: '', serviceId: id.endsWith('a') ? 'a' : '', definition: {} };
    return [
      id,
      { ...row, lastChange: new Date(1_000 * (at + 1)).toISOString(), ...fields } as CheckRow,
    ] as const;
  });
  return { row: { state: 'alive', external: false } as NodeRow, notPassing: new Map(rows), ...facts };
}

const onlyNotifies = { definition: { AffectsDiscovery: false } };
const shutdown = { status: 'shutdown', sinceWallMs: 500 } as const;

test.each<[string, HostFacts, status: string, isBlocked: boolean, sinceWallMs: number | null]>([
  ['no failing check', hostOf([]), 'passing', false, null],
  ['a warning', hostOf([['a', 'warning']]), 'warning', false, null],
  [
    'a pending check beside a warning',
    hostOf([
      ['a', 'warning'],
      ['2a', 'pending'],
    ]),
    'warning',
    true,
    2_000,
  ],
  [
    'a check with cron that has not run',
    hostOf([['a', 'pending', { definition: { Scheduled: true } }]]),
    'pending',
    false,
    null,
  ],
  [
    'a stale check, and then a critical one',
    hostOf([
      ['a', 'stale'],
      ['2a', 'critical'],
    ]),
    'critical',
    true,
    1_000,
  ],
  ['a critical check of its host', hostOf([['disk', 'critical']]), 'critical', true, 1_000],
  ['a check that only notifies', hostOf([['a', 'critical', onlyNotifies]]), 'passing', false, null],
  ['a prediction', hostOf([['a', 'critical', { isPrediction: true }]]), 'passing', false, null],
  ['a built-in check of its agent', hostOf([['_agent_disk', 'critical']]), 'passing', false, null],
  ['a status that rollcall does not know', hostOf([['a', 'odd']]), 'passing', false, null],
  ['maintenance mode', hostOf([['_service_maintenance:a', 'critical']]), 'passing', true, 1_000],
  ['a host that is shut down', hostOf([], { stop: shutdown }), 'shutdown', false, 500],
])('an instance with %s', (_, host, ...expected) => {
  const { status, isBlocked, sinceWallMs } = healthOn(host, views.lists)('a');
  expect([status, isBlocked, sinceWallMs]).toEqual(expected);
});

const mode: Check[] = [['_node_maintenance', 'critical']];

test.each<[string, HostFacts, string]>([
  ['maintenance mode', hostOf(mode), 'problems uptime uptimeBehindLink causes lists'],
  ['a pause', hostOf(mode, { isPaused: true }), 'problems uptime uptimeBehindLink lists'],
  ['a plan', hostOf([], { planReason: '' }), 'uptime uptimeWhenAbsent causes lists'],
  ['its site', hostOf([], { siteReason: '' }), 'problemsWhenShutDown uptime uptimeWhenAbsent causes lists'],
  [
    'maintenance mode at its shutdown',
    hostOf([], { modesAtShutdown: { '_service_maintenance:a': '' } }),
    'problemsWhenMissing problemsWhenShutDown uptimeWhenAbsent causes lists',
  ],
  [
    'a maintenance check that names no service',
    hostOf([['_service_maintenance:', 'critical']]),
    'problems uptime uptimeWhenAbsent uptimeBehindLink lists',
  ],
  [
    'the maintenance of another instance',
    hostOf([['_service_maintenance:b', 'critical', { serviceId: 'b' }]]),
    '',
  ],
])('the views in which an instance is excused by %s', (_, host, expected) => {
  const excusing = Object.entries(views).filter(([, view]) => healthOn(host, view)('a').excuses.length > 0);
  expect(excusing.map(([name]) => name).join(' ')).toBe(expected);
});

test('a critical check of a host takes down its instances, but neither the host nor what depends on them', () => {
  const host = hostOf([['disk', 'critical']]);
  const asked = [
    healthOn(host, views.uptime)('a'),
    healthOn(host, views.uptime)(''),
    healthOn(host, views.causes)('a'),
  ];
  expect(asked.map(({ status }) => status)).toEqual(['critical', 'passing', 'passing']);
});
