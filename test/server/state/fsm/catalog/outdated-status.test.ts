import { expect, test } from 'vitest';
import { checkOf, FsmHarness, startMs } from '../../../fsm-harness.ts';

/** The check passes at revision 1, and fails at revision 2. */
function withFailedCheck(level?: number) {
  const harness = new FsmHarness(level);
  const send = (run, revision, record) =>
    harness.journal('web', [{ run, revision, observedAtWallMs: startMs, ...record }]);
  const fail = { kind: 'check.status', check: 'shop', status: 'critical', output: 'down', cause: 'check' };
  send('first', 1, { kind: 'check.put', check: checkOf('shop') });
  send('first', 2, fail);
  const put = (revision, fields) => {
    send('second', revision, { kind: 'check.put', check: checkOf('shop', { notes: 'new', ...fields }) });
    return harness.fsm.state.catalog.check('web', 'shop');
  };
  return { harness, send, put };
}

test('a new definition from an agent that has lost records keeps the result of the catalog', () => {
  const { harness, send, put } = withFailedCheck();
  expect(put(2, { status: 'passing' })).toMatchObject({ status: 'critical', output: 'down', notes: 'new' });
  send('second', 3, { kind: 'check.status', check: 'shop', status: 'passing', output: '', cause: 'check' });
  expect(harness.fsm.state.catalog.check('web', 'shop')?.status).toBe('passing');
});

test('the same holds for a later batch of that agent', () => {
  const { send, put } = withFailedCheck();
  send('second', 1, { kind: 'check.put', check: checkOf('other') });
  expect(put(2, { status: 'passing' })?.status).toBe('critical');
});

test('the status counts if the agent has lost nothing, or if the check begins anew', () => {
  expect(withFailedCheck().put(3, { status: 'passing' })?.status).toBe('passing');
  expect(withFailedCheck().put(2, { status: 'pending' })?.status).toBe('pending');
});

test('servers at level 8 take the status, as release 2.0 does', () => {
  expect(withFailedCheck(8).put(2, { status: 'passing' })?.status).toBe('passing');
});
