/** How the leader treats `allow_silence` and `send` in the definitions that it gets. */
import { expect, test } from 'vitest';
import { withAllowSilence } from '../../../../proto/schema/definitions/allow-silence.ts';
import { commandLevels } from '../../../../proto/version.ts';
import { commandOf, planApply } from '../../../../server/leader/applied/plan.ts';
import { parsedOrNull } from '../../../../server/state/fsm/parsed-rows.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { finish } from './sources.ts';

const targetWith = (keys: object) => ({ name: 'log', checks: [{ id: 'c', interval: '1m', ...keys }] });
const silent = targetWith({ udp: '192.0.2.1:514' });
const allowed = targetWith({ udp: '192.0.2.1:514', allow_silence: true });

function clusterAt(level: number) {
  const harness = new FsmHarness(level);
  const plan = (target: unknown, editor: string | null = null) =>
    finish(
      planApply(harness.fsm.state, [{ kind: 'targets', source: JSON.stringify(target) }], false, editor),
    );
  const apply = (target: unknown) => {
    harness.commit({
      kind: 'definitions.store',
      author: { by: '', marks: [] },
      ...commandOf(plan(target), { by: '', token: '' }, 'dc1'),
    });
    return harness.fsm.state.applied.targets.get('log')!;
  };
  return { plan, apply };
}

test.each([commandLevels.previous, commandLevels.supported])(
  'at level %i, the key is not stored, and an export applies without a change',
  (level) => {
    const { plan, apply } = clusterAt(level);
    const row = apply(allowed);
    expect(JSON.parse(row.source)).toEqual(silent);
    expect(parsedOrNull('targets', row)).not.toHaveProperty('refusal');
    const exported = withAllowSilence(JSON.parse(row.source));
    expect(exported).toEqual(allowed);
    expect(plan(exported).changed).toEqual([]);
  },
);

test('udp without expect is refused, and an editor may lift that', () => {
  const { plan } = clusterAt(commandLevels.supported);
  expect(() => plan(silent)).toThrow(/udp: .*allow_silence: true/);
  expect(plan(allowed, 'editor').changed).toHaveLength(1);
});

test('an export adds the key only where it is needed', () => {
  for (const keys of [{ udp: 'a:1', expect: 'x' }, { tcp: 'a:1', udp: 'a:1' }, { tcp: 'a:1' }])
    expect(withAllowSilence(targetWith(keys))).toEqual(targetWith(keys));
});

test('an editor may use expect, but not send', () => {
  const { plan } = clusterAt(commandLevels.supported);
  const keys = { tcp: '192.0.2.1:6379', expect: 'PONG', ip_version: 4 };
  expect(plan(targetWith(keys), 'editor').changed).toHaveLength(1);
  expect(() => plan(targetWith({ ...keys, send: 'PING' }), 'editor')).toThrow(/send: .*not by an editor/);
});

test('a hidden send keeps its text only for the same address', () => {
  const { plan, apply } = clusterAt(commandLevels.supported);
  apply(targetWith({ tcp: '192.0.2.1:6379', send: 'AUTH tulip\r\n', expect: 'OK' }));
  const hidden = { send: '(hidden)', expect: '^\\+OK' };
  expect(plan(targetWith({ tcp: '192.0.2.1:6379', ...hidden })).changed[0]!.source).toContain('tulip');
  expect(() => plan(targetWith({ tcp: '192.0.2.2:6379', ...hidden }))).toThrow(/needs its secret again/);
});
