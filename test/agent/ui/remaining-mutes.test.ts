import { expect, test } from 'vitest';
import type { ApiSilence } from '../../../agent/api/http/notify/silences-schemas.ts';
import { type Rows, remainingMutes } from '../../../agent/ui/data/remaining-mutes.ts';

const silence = (ID: string, fields: Partial<ApiSilence>) =>
  ({
    ID,
    Node: '',
    Service: '',
    Check: '',
    Tag: '',
    Labels: {},
    ActiveUntil: 'later',
    ...fields,
  }) as ApiSilence;

/** `modes` has the reason for each node in maintenance mode. */
function rowsWith(modes: Record<string, string>): Rows {
  const node = (Name: string, Kind: string, site = '') => {
    return { Name, Kind, Meta: {}, Remote: { Site: site }, Maintenance: modes[Name] ?? null };
  };
  const check = (Node: string, ID: string, ServiceName = '') => {
    return { Node, ID, ServiceID: ServiceName, ServiceName, Labels: {}, Maintenance: modes[Node] ?? null };
  };
  return {
    nodes: [node('web-1', 'host'), node('web-2', 'host'), node('till', 'host', 'bonn'), node('bonn', 'site')],
    checks: [check('web-1', 'disk'), check('web-1', 'http', 'shop'), check('web-2', 'sql', 'db')],
  } as unknown as Rows;
}

const [web, till] = [{ Node: 'web-1' }, { Node: 'till' }];
const sitePlan = { Labels: { site: 'bonn' }, Maintenance: true };

test.each([
  [web, web, {}, 'all: other'],
  [web, { Node: 'web-*' }, {}, 'all: other'],
  [web, { Labels: { datacenter: 'dc1' } }, {}, 'all: other'],
  [web, { ...web, Maintenance: true }, {}, 'all: other'],
  [web, { ...web, Check: 'disk' }, {}, 'some: other'],
  [web, { Service: 'shop' }, {}, 'some: other'],
  [{ Node: 'web-*' }, web, {}, 'some: other'],
  [{ Service: 'shop' }, web, {}, 'all: other'],
  [web, { Service: 'db' }, {}, 'nothing'],
  [web, { Node: 'web-2' }, {}, 'nothing'],
  [web, { ...web, ActiveUntil: '' }, {}, 'nothing'],
  [web, till, { 'web-1': 'new disk' }, 'all: web-1'],
  [till, { Node: 'bonn' }, {}, 'all: other'],
  [till, web, { bonn: 'closed' }, 'all: bonn'],
  [till, sitePlan, { bonn: 'closed' }, 'all: other'],
  [sitePlan, web, { bonn: 'closed' }, 'nothing'],
  [{ Node: 'gone' }, web, {}, null],
])('after the end of %j, beside %j and the modes %j, there remains %j', (fields, other, modes, expected) => {
  const ending = silence('ending', fields);
  const left = remainingMutes([ending], [ending, silence('other', other)], rowsWith(modes), 'dc1');
  const names = left && [...left.silences.map(({ ID }) => ID), ...left.modes.keys()];
  const share = left?.coverAll ? 'all' : 'some';
  expect(names && (names.length === 0 ? 'nothing' : `${share}: ${names}`)).toBe(expected);
});
