import { expect, test } from 'vitest';
import type { CommandBody } from '../../../../server/state/fsm/command.ts';
import { FsmHarness } from '../../fsm-harness.ts';
import { Scenario } from '../../notify/scenario.ts';

function crashOf({ wallMs }: FsmHarness): CommandBody {
  return {
    ...{ kind: 'node.absence', node: 'web', nodeId: 'id-web', state: 'failed' },
    goneWallMs: wallMs - 130_000,
    estimate: { earliestWallMs: wallMs - 132_000, latestWallMs: wallMs - 122_000 },
    returnedWallMs: wallMs - 10_000,
    evidence: { Absence: 'agent_killed', AbsentMs: 120_000 },
  };
}

function silenceOf({ wallMs }: FsmHarness): CommandBody {
  const estimate = { earliestWallMs: wallMs - 300_000, latestWallMs: wallMs };
  return { kind: 'node.failed', node: 'web', life: 1, evidence: null, estimate };
}

/** Returns the kinds of the events with an estimated time, and the notifications. */
function play(commandOf: (harness: FsmHarness) => CommandBody) {
  const run = new Scenario();
  run.instance('shop', 'passing');
  run.seconds(600);
  run.write(commandOf(run.fsm));
  run.seconds(120);
  const estimated = run.fsm.log.filter(({ Estimate }) => Estimate !== undefined);
  return {
    kinds: estimated.map(({ Kind, Node, ServiceName }) => `${Kind} ${Node || ServiceName}`),
    texts: run.sent.map((queued) => run.render(queued)).map(({ title, text }) => `${title}\n${text}`),
  };
}

test('the events and the notification of a host that nobody saw go say that the time is an estimate', () => {
  const { kinds, texts } = play(silenceOf);
  expect(kinds).toEqual(
    expect.arrayContaining([
      'node.failed web',
      'problem.opened web',
      'problem.opened shop',
      'alert.opened web',
    ]),
  );
  expect(texts).toEqual([expect.stringMatching(/^web has failed.*Since about \d\d:\d\d UTC/s)]);
});

test('the length of an absence that began with an unseen crash is an estimate', () => {
  const { kinds, texts } = play(crashOf);
  expect(kinds).toContain('node.failed web');
  expect(texts).toEqual([
    expect.stringMatching(/^web has failed.*Since about /s),
    expect.stringMatching(/after about 2 min.*Gone for about 2 min.*From about \d\d:\d\d to/s),
  ]);
});

test('a service with min_passing shares the estimate of its host', () => {
  const run = new Scenario();
  run.instance('shop', 'passing', 'web', { minPassing: 1 });
  run.seconds(600);
  run.write(silenceOf(run.fsm));
  const [ofHost, ofService] = ['node.failed', 'service.changed'].map(
    (kind) => run.fsm.log.findLast(({ Kind }) => Kind === kind)!,
  );
  expect(ofHost!.Estimate).toBeDefined();
  expect(ofService).toMatchObject({ ObservedAt: ofHost!.ObservedAt, Estimate: ofHost!.Estimate });
});

test('a site shares the estimate of its hosts', () => {
  const run = new Scenario();
  run.fleet.addHost('till', { site: 'shop-1' });
  run.seconds(600);
  const estimate = { earliestWallMs: run.fsm.wallMs - 300_000, latestWallMs: run.fsm.wallMs };
  run.write({
    kind: 'link.failed',
    link: 'site',
    hosts: [{ node: 'till', life: 1, evidence: null, estimate }],
  });
  run.seconds(120);
  expect(run.fsm.log.filter(({ Estimate }) => Estimate).map(({ Kind, Node }) => `${Kind} ${Node}`)).toEqual(
    expect.arrayContaining(['node.failed shop-1', 'node.failed till', 'problem.opened shop-1']),
  );
  expect(run.sent.map((queued) => run.render(queued).text)).toEqual([expect.stringContaining('ince about ')]);
});

test('an observed failure has no estimate', () => {
  const { kinds, texts } = play(() => ({ kind: 'node.failed', node: 'web', life: 1, evidence: null }));
  expect(kinds).toEqual([]);
  expect(texts).toEqual([expect.not.stringContaining('about')]);
});

test.each([
  [9, 61_000],
  [8, 0],
])('at level %i, serfHealth has changed %i ms before a late failure was logged', (level, agoMs) => {
  const harness = new FsmHarness(level);
  harness.alive('web');
  harness.wallMs += 600_000;
  harness.commit({
    kind: 'node.failed',
    node: 'web',
    life: 1,
    evidence: null,
    observedWallMs: harness.wallMs - 60_000,
  });
  const { lastChange } = harness.fsm.state.catalog.check('web', 'serfHealth')!;
  expect(Date.parse(harness.log.at(-1)!.Time) - Date.parse(lastChange)).toBe(agoMs);
});

test.each([crashOf, silenceOf])(
  'until an upgrade is finalized, an estimate changes nothing: %o',
  (commandOf) => {
    const [withEstimate, without] = [true, false].map((isKept) => {
      const harness = new FsmHarness(8);
      harness.alive('web');
      harness.wallMs += 600_000;
      harness.commit({ ...commandOf(harness), ...(!isKept && { estimate: undefined }) } as CommandBody);
      return [harness.log, harness.fsm.state.nodeExits];
    });
    expect(withEstimate).toEqual(without);
  },
);
