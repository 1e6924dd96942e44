/** Random routes, and random things that happen to three hosts and to the servers at the same time. */
import { SeededRandom } from '../machine/random.ts';
import type { Configuration, History, Route, Step } from './history.ts';
import { RandomHost } from './random-host.ts';

const nodes = ['web-1', 'web-2', 'db-1'];
const matches: ReadonlyArray<Route['match']> = [
  { node: 'web-*' },
  { node: 'db-1' },
  { service: 'api' },
  { service: '!api' },
  { check: 'disk' },
  { check: 'serfHealth' },
  { kind: 'service' },
];

/** Nothing new begins after `durationS`, except a slow crash loop. */
export function randomHistory(seed: number | string, durationS: number): History {
  const random = new SeededRandom(seed);
  const receivers = ['ops', 'pager', 'boss'].map((name) => ({ address: name, name }));
  const configuration = withRoutes(random, receivers, []);
  const ofHosts = nodes.flatMap((node) => new RandomHost(random.fork(node), node).run(durationS));
  const ofCluster = clusterSteps(random, configuration, durationS, new Set(ofHosts.map(({ atS }) => atS)));
  const steps = [...ofHosts, ...ofCluster].sort((a, b) => a.atS - b.atS);
  return { configuration, steps };
}

function* clusterSteps(
  random: SeededRandom,
  first: Configuration,
  durationS: number,
  takenS: ReadonlySet<number>,
): Generator<Step> {
  const pauseSMax = random.pick([100, 400, 2_000]);
  let configuration = first;
  for (let atS = random.int(10, pauseSMax); atS < durationS; atS += random.int(10, pauseSMax)) {
    while (takenS.has(atS)) atS += 1;
    const kind = random.pick(['reload', 'reload', 'election', 'election', 'silence', 'refuse'] as const);
    if (kind === 'reload') {
      configuration = changed(random, configuration, `team-${atS}`);
      yield { atS, kind, configuration };
    } else if (kind === 'silence') yield { atS, kind, target: random.pick(nodes), forS: random.int(20, 400) };
    else yield { atS, kind, forS: random.int(1, kind === 'election' ? 6 : 40) };
  }
}

function changed(random: SeededRandom, { receivers, routes }: Configuration, name: string): Configuration {
  const chosen = random.pick(receivers);
  const others = receivers.filter((receiver) => receiver !== chosen);
  const change = random.pick(['rename', 'add', 'remove', 'routes', 'routes']);
  if (change === 'rename') return { receivers: [...others, { ...chosen, name }], routes };
  if (change === 'add') return withRoutes(random, [...receivers, { address: name, name }], routes);
  if (change === 'remove' && others.length > 1) return withRoutes(random, others, []);
  return withRoutes(random, receivers, random.shuffle(routes).slice(2));
}

function withRoutes(
  random: SeededRandom,
  receivers: Configuration['receivers'],
  kept: readonly Route[],
): Configuration {
  const addresses = receivers.map(({ address }) => address);
  const added = Array.from({ length: random.int(1, 5) }, () => randomRoute(random, addresses));
  // Often a receiver has one route for each severity.
  if (random.chance(0.4)) {
    const both = added.pop()!;
    added.push(
      { ...both, match: { ...both.match, severity: 'critical' } },
      { to: both.to, match: { severity: 'warning' }, delayS: random.pick([30, 3_600]) },
    );
  }
  return { receivers, routes: random.shuffle([...kept, ...added]) };
}

function randomRoute(random: SeededRandom, addresses: readonly string[]): Route {
  const [to, other] = random.shuffle(addresses) as [string, string];
  const fromS = 60 * random.int(0, 10);
  const by = random.pick(['node', 'service', 'severity', 'datacenter']);
  return {
    to,
    match: {
      ...(random.chance(0.4) && random.pick(matches)),
      ...(random.chance(0.5) && { severity: random.pick(['critical', 'critical', 'warning']) }),
    },
    ...(random.chance(0.4) && { delayS: random.pick([10, 30, 120, 3_600]) }),
    ...(random.chance(0.3) && { repeatS: random.pick([60, 180]) }),
    ...(random.chance(0.25) && { group: { by, waitS: 5, intervalS: random.pick([5, 60]) } }),
    ...(random.chance(0.3) && { escalation: { afterS: random.pick([15, 60, 150]), to: other } }),
    ...(random.chance(0.2) && { flapping: false }),
    ...(random.chance(0.1) && { hours: { fromS, untilS: fromS + 60 * random.int(2, 20) } }),
  };
}
