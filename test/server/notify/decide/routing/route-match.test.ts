import { expect, test } from 'vitest';
import type { RouteMatch } from '../../../../../proto/schema/notify/config.ts';
import { matches, type Subject } from '../../../../../server/notify/decide/routing/route-match.ts';

const node: Subject = {
  node: 'web-1',
  service: '',
  serviceName: '',
  check: '',
  checkName: '',
  tags: [],
  datacenter: 'dc1',
  labels: {},
  meta: {},
};
const subjects = {
  node,
  disk: { ...node, check: 'disk', labels: { team: 'ops' } },
  api: { ...node, check: 'http', service: 'task-1', serviceName: 'api', tags: ['v2', 'canary'] },
  shop: { ...node, check: 'http', checkName: 'shop', service: 'task-2', serviceName: 'shop', tags: ['v2'] },
  wholeShop: { ...node, node: '', serviceName: 'shop' },
};

test.each<[RouteMatch, string]>([
  [{ check: ['serfHealth'] }, 'node'],
  [{ check: ['Serf Health Status'] }, 'node'],
  [{ check: ['_agent_alive'] }, 'node'],
  [{ check: ['!_agent_alive'] }, 'disk api shop wholeShop'],
  [{ check: ['!_agent_*'] }, 'node disk api shop wholeShop'],
  [{ check: ["Service 'shop' check"] }, 'shop'],
  [{ check: ["Service '*' check"] }, 'shop'],
  [{ check: ['Service *'] }, 'shop'],
  [{ check: ['!serfHealth'] }, 'disk api shop wholeShop'],
  [{ service: ['!api'] }, 'node disk shop wholeShop'],
  [{ service: ['!api', '!shop'] }, 'node disk'],
  [{ service: ['*', '!a*'] }, 'shop wholeShop'],
  [{ tag: ['v2', '!canary'] }, 'shop'],
  [{ labels: { team: ['!*'] } }, 'node api shop wholeShop'],
  [{ labels: { constructor: ['*'] } }, ''],
  [{ kind: ['service', 'node'] }, 'node wholeShop'],
  [{ kind: ['check'], service: ['shop'] }, 'shop'],
])('%j selects "%s"', (match, expected) => {
  const selected = Object.entries(subjects).filter(([, subject]) => matches(match, subject, 'critical'));
  expect(selected.map(([name]) => name).join(' ')).toBe(expected);
});
