/**
 * Rules that hold for all catalogs, failures and routes. `ROLLCALL_CAUSES_SEEDS=500` runs more seeds, and
 * `ROLLCALL_CAUSES_SEEDS=17-17` only one.
 */
import { expect, test } from 'vitest';
import { notifyConfigOf } from '../../../../../proto/schema/notify/config-of.ts';
import { explain } from '../../../../../server/notify/decide/explain.ts';
import { behind, rootOf } from '../../../../../server/state/fsm/causes/graph.ts';
import { listOpenProblems } from '../../../../../server/state/fsm/problems/list.ts';
import { isHost } from './model.ts';
import { RandomRun } from './random-run.ts';

const [last = 0, first = 1] = (process.env.ROLLCALL_CAUSES_SEEDS ?? '12').split('-').map(Number).reverse();
const seeds = Array.from({ length: last - first + 1 }, (_, at) => first + at);
const rounds = 3;

function expectNone(faults: readonly string[], ...runs: RandomRun[]): void {
  if (faults.length > 0) expect.fail([...new Set(faults), ...runs.map((run) => run.story())].join('\n'));
}

/** The problems that `behind` does not find from their root. */
function missedByBehind({ fsm }: RandomRun): string[] {
  const { state } = fsm.fsm;
  return listOpenProblems(state, fsm).flatMap(({ node, check, paused, ended }) => {
    const root = node === '' || paused !== '' || ended !== null ? null : rootOf(state, { node, check });
    if (root === null || behind(state, root).some((each) => each.node === node && each.check === check))
      return [];
    return `${node}/${check} has the root ${root.node}/${root.check}, but is not behind it`;
  });
}

test.each(seeds)(
  'every receiver hears of a critical problem or its root, whatever the names: seed %i',
  (seed) => {
    const runs = [new RandomRun(seed), new RandomRun(seed, 1)];
    for (let round = 0; round < rounds; round++) {
      for (const run of runs) {
        run.play();
        expectNone(run.faults(), run);
      }
      const [one, other] = runs.map((run) => run.reached().join());
      expectNone(one === other ? [] : [`one variant has notified ${one}, and the other ${other}`], ...runs);
    }
  },
);

test.each(seeds)('a problem is behind its root: seed %i', (seed) => {
  const run = new RandomRun(seed);
  for (let step = 0; step < 40; step++) {
    run.world.step();
    // No notifications are needed here.
    run.fsm.clusterMs += 120_000;
    run.fsm.wallMs += 120_000;
    run.write({ kind: 'problems.expire' });
    expectNone(missedByBehind(run), run);
  }
});

test.each(seeds)(
  'explain names the receivers that the failure of a host or site reaches: seed %i',
  (seed) => {
    const run = new RandomRun(seed);
    const { world, fsm } = run;
    const sites = world.nodes.filter(({ kind }) => kind === 'site');
    // A target that loses its only agent becomes a problem of its own, unless that is a remote host without a site.
    const needed = world.nodes.flatMap(({ kind, agents }) =>
      kind === 'target' && agents.length === 1 ? agents : [],
    );
    const hosts = world.nodes.filter(
      (each) =>
        isHost(each) && (!needed.includes(each) || (each.kind === 'remote' && each.site === undefined)),
    );
    const candidates = seed % 2 === 0 && sites.length > 0 ? sites : hosts;
    world.fail(candidates[seed % candidates.length]!);
    // If the host was the last one of its site, the site has failed.
    const node = world.nodes.find(({ state }) => state === 'failed')!.name;
    run.wait(30 * 60);
    const before = new RandomRun(seed).fsm.fsm.state;
    const { Receivers, ServiceReceivers } = explain(
      before,
      notifyConfigOf(run.settings),
      { node, check: '' },
      fsm.wallMs,
    );
    const certain = Receivers.map(({ Receiver }) => Receiver);
    const reached = run.reached();
    expectNone(
      [
        ...certain
          .filter((name) => !reached.includes(name))
          .map((name) => `explain names ${name}, who hears nothing`),
        // A service that loses an instance need not go down, so its receivers need not be reached.
        ...reached
          .filter((name) => ![...certain, ...ServiceReceivers].includes(name))
          .map((name) => `explain leaves out ${name}`),
      ],
      run,
    );
  },
);
