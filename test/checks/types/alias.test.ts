import { expect, test } from 'vitest';
import { aliasCheck, aliasResult, type FollowedCheck } from '../../../checks/types/alias.ts';
import type { CheckCauseKind } from '../../../proto/schema/check-cause-kinds.ts';
import type { SpecOf } from '../../../proto/schema/definitions.ts';
import { titleOf, titleText } from '../../../proto/wording/problem-title.ts';
import { resultCauseOf } from '../../../server/state/upgrade/result-causes.ts';
import { define } from '../fakes.ts';
import { context } from '../real-host.ts';

const check = (name: string, status: string, output = ''): FollowedCheck => ({
  id: name,
  name,
  status,
  output,
});

test.each([
  [[], 'passing', 'No checks found.'],
  [[check('a', 'passing'), check('b', 'passing')], 'passing', 'All checks passing.'],
  [[check('a', 'passing'), check('b', 'warning', 'slow')], 'warning', 'Aliased check "b" failing: slow'],
  [[check('a', 'warning'), check('b', 'critical', 'down')], 'critical', 'Aliased check "b" failing: down'],
  [[check('a', 'pending')], 'critical', 'Aliased check "a" failing: '],
  [[check('a', 'stale', 'old')], 'critical', 'Aliased check "a" failing: old'],
])("%j is %s, with Consul's text", (checks, status, output) => {
  expect(aliasResult(checks)).toEqual({ status, output });
});

test('an alias of another node reads the catalog, and is critical when it cannot', async () => {
  const { spec } = define({ alias_node: 'node-2', alias_service: 'db' });
  const calls: string[][] = [];
  const checkType = aliasCheck({
    checksOf: async (...args) => {
      calls.push(args);
      return [check('db', 'passing')];
    },
  });
  expect((await checkType.run(spec as SpecOf<'alias'>, context())).status).toBe('passing');
  expect(calls).toEqual([['node-2', 'db', context().checkId]]);
  const unreachable = aliasCheck({ checksOf: () => Promise.reject(new Error('No known Consul servers')) });
  expect(await unreachable.run(spec as SpecOf<'alias'>, context())).toMatchObject({
    status: 'critical',
    output: 'Cannot read the checks of node-2 from the catalog: No server is reachable',
  });
});

test.each<[string, CheckCauseKind, string]>([
  ['tcp', 'connection-failed', 'dial tcp db:5432: connect: connection refused'],
  ['http', 'no-answer', 'Get "http://shop/": i/o timeout'],
  ['http', 'wrong-answer', 'HTTP GET http://shop/: 502 Bad Gateway Output: '],
  ['tls', 'certificate', 'TLS shop:443: the certificate of shop is valid for 1 more day'],
  ['os_service', 'unit-failed', 'Unit a.service: failed (failed), result: timeout'],
])('an alias of %s with %s has the title that it has on an older agent', (type, kind, output) => {
  const result = aliasResult([
    { id: 'a', name: 'a', type, status: 'critical', output, resultCause: { kind } },
  ]);
  const fromOutput = resultCauseOf({ node: 'web', output: result.output }, {});
  for (const service of ['', 'shop']) {
    const names = { node: 'web', service, serviceName: service, check: 'alias', checkName: 'alias' };
    const [today, older] = [result.resultCause, fromOutput].map((resultCause) =>
      titleText(titleOf({ ...names, resultCause }, 'critical', result.output)),
    );
    expect(today).toBe(older);
  }
});
