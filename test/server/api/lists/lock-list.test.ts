import { expect, test } from 'vitest';
import { parseRules } from '../../../../agent/api/acl/parse-rules.ts';
import { Access, fullAccess } from '../../../../proto/acl/access.ts';
import { Authorizer } from '../../../../proto/acl/authorizer.ts';
import type { LockQuery } from '../../../../proto/rpc/rpc.ts';
import { listLocks } from '../../../../server/api/lists/lock-list.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { operationOf, sessionOf } from '../../state/fsm/kv/fixtures.ts';

/** Each node has a session that has acquired `NODE/leader`. That of `c` has ended, and `b` is restarting. */
function list(query: Partial<LockQuery>, rules?: string) {
  const harness = new FsmHarness();
  for (const node of ['a', 'b', 'c']) {
    harness.alive(node);
    harness.commit({
      kind: 'session.create',
      id: `id-${node}`,
      session: sessionOf(node, { name: `job-${node}` }),
    });
    const operations = [
      operationOf('lock', `${node}/leader`, { session: `id-${node}` }),
      operationOf('set', node),
    ];
    harness.commit({ kind: 'kv.write', operations, bytesMax: 1e6 });
  }
  harness.commit({ kind: 'session.destroy', id: 'id-c' });
  const { state } = harness.fsm;
  state.restarts.set('b', { durationMs: 1, index: 1, term: 1, endClusterMs: 1, nodeId: '', offset: 1 });
  const access =
    rules === undefined ? fullAccess : new Access(new Authorizer(parseRules(rules), 'deny'), '', '');
  const work = listLocks(state, access, { text: '', status: '', offset: 0, limit: 100, ...query });
  for (;;) {
    const { done, value } = work.next();
    if (done) return { ...value, keys: value.Rows.map(({ Key }) => Key) };
  }
}

test('keys in their lock delay and those of a restarting agent are before the other locks', () => {
  expect(list({}).Rows).toMatchObject([
    { Key: 'c/leader', Status: 'delayed', DelaySeconds: 15, Session: null },
    { Key: 'b/leader', Status: 'restarting' },
    {
      Key: 'a/leader',
      Status: 'held',
      Session: { ID: 'id-a', Name: 'job-a', Node: 'a', Checks: ['serfHealth'] },
    },
  ]);
});

test('the search and the page select rows, and the counts cover all pages', () => {
  expect(list({ text: 'JOB-b' })).toMatchObject({ Total: 3, Matching: 1, keys: ['b/leader'] });
  expect(list({ status: 'held' }).keys).toEqual(['a/leader']);
  expect(list({ offset: 1, limit: 1 })).toMatchObject({ Matching: 3, keys: ['b/leader'] });
});

test('a lock is neither listed nor counted without the rights for its key and its session', () => {
  const read = (rule: string) => `${rule} { policy = "read" }\n`;
  expect(list({}, read('key_prefix "a"') + read('session_prefix ""'))).toMatchObject({
    Total: 1,
    keys: ['a/leader'],
  });
  expect(list({}, read('key_prefix ""') + read('session "b"'))).toMatchObject({
    Total: 2,
    keys: ['c/leader', 'b/leader'],
  });
});
