import { expect, test } from 'vitest';
import { type SilenceDraft, silencesMax } from '../../../../../proto/schema/rpc/silences.ts';
import { commandLevels } from '../../../../../proto/version.ts';
import { encodeState, StateBuilder, viewState } from '../../../../../server/state/fsm/snapshot.ts';
import { checkOf, FsmHarness, put as putCheck, serviceOf, startMs } from '../../../fsm-harness.ts';

function put(harness: FsmHarness, id: string, fields: Partial<SilenceDraft> = {}, host?: string) {
  const match = { node: 'web-*', service: '', check: '', tag: '', labels: {} };
  const silence = {
    id,
    by: 'ann',
    reason: 'test',
    match,
    startWallMs: null,
    durationMs: 5_000,
    recurring: null,
  };
  return harness.commit({
    kind: 'silence.put',
    silence: { ...silence, ...fields },
    ...(host && { host }),
  });
}

test('a silence without a start begins at the time of its command, and is part of a snapshot', () => {
  const harness = new FsmHarness();
  put(harness, 'a');
  put(harness, 'b', { startWallMs: 5 });
  harness.commit({ kind: 'silence.remove', id: 'b' });
  const builder = new StateBuilder();
  for (const piece of encodeState(viewState(harness.fsm.state))) builder.addPiece(piece);
  expect([...builder.finish().silences.values()]).toEqual([
    expect.objectContaining({ id: 'a', startWallMs: startMs + 1_000 }),
  ]);
});

test('a silence that is over makes room for a new one, but a recurring one does not', () => {
  const harness = new FsmHarness();
  put(harness, 'weekly', { recurring: { cron: '0 3 * * 0', timezone: 'UTC', endWallMs: null } });
  put(harness, 'over');
  for (let i = 2; i < silencesMax; i++) put(harness, `long-${i}`, { durationMs: 1e9 });
  expect(put(harness, 'new', { durationMs: 1e9 }).error).toBeNull();
  expect(harness.fsm.state.silences.has('over')).toBe(false);
  expect(harness.fsm.state.silences.has('weekly')).toBe(true);
  expect(put(harness, 'one more').error).toMatchObject({ code: 'BUSY' });
  expect(put(harness, 'new', { reason: 'changed' }).error).toBeNull();
});

test('hosts that have filled their part of the table leave room for operators', () => {
  const harness = new FsmHarness();
  for (let i = 0; i < silencesMax; i++) put(harness, `${i}`, { durationMs: 1e7 }, `web-${i}`);
  expect(put(harness, 'host', {}, 'db-1').error?.message).toContain('hosts already have 1000');
  expect(put(harness, 'operator').error).toBeNull();
});

test.each([
  [{ node: 'web-1' }, 'web-1///', 'web-1///'],
  [{ service: 'shop' }, '/shop/shop/', '///'],
  [{ node: 'web-1', service: 'shop-1' }, 'web-1/shop-1/shop/', '///'],
  [{ node: 'web-1', check: 'http' }, 'web-1/shop-1/shop/http', '///'],
  [{ node: 'web-*' }, '///', '///'],
  [{ node: 'web-1', service: 'secret' }, '///', '///'],
  [{ node: 'web-1', check: 'http', service: 'secret' }, '///', '///'],
  [{ service: 'shop', tag: 'eu' }, '///', '///'],
])('the event of a silence for %j is about %s, and before level 9 about %s', (patterns, today, before) => {
  const subjects = [commandLevels.supported, 8].map((level) => {
    const harness = new FsmHarness(level);
    harness.alive('web-1');
    harness.journal('web-1', [
      {
        kind: 'service.put',
        revision: 1,
        observedAtWallMs: startMs,
        service: serviceOf('shop-1', { name: 'shop' }),
      },
      putCheck(2, checkOf('http', { serviceId: 'shop-1' })),
    ]);
    put(harness, 'a', { match: { node: '', service: '', check: '', tag: '', labels: {}, ...patterns } });
    const { Node, Service, ServiceName, Check } = harness.events.at(-1)!;
    return [Node, Service, ServiceName, Check].join('/');
  });
  expect(subjects).toEqual([today, before]);
});
