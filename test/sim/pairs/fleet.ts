/** Draws a fleet: groups of things that can fail. No group depends on another one. */
import type { SeededRandom } from '../machine/random.ts';

export interface Thing {
  readonly kind: 'host' | 'remote host' | 'site' | 'check' | 'service' | 'website' | 'ping' | 'job';
  /** Unique in the fleet. Also the id of the thing's check. */
  readonly name: string;
  /** The host of a check or service. For all other kinds, the name. */
  readonly node: string;
  /** Seconds between two runs of its check, or between two reports of a job. */
  readonly intervalS: number;
  /** The host or site on which it runs, through which it reports, or whose address it pings. */
  readonly on?: Thing;
  readonly dependsOn?: Thing;
  /** A website that depends on a host only because it has the address of that host. */
  readonly isAtAddress?: boolean;
  /** A website at `localhost`, which only the first server can reach. */
  readonly isLoopback?: boolean;
  /** A second host on which this service runs. */
  readonly alsoOn?: Thing;
}

export interface Fleet {
  readonly servers: number;
  /** The first thing of a group is the one that all others need. */
  readonly groups: ReadonlyArray<readonly Thing[]>;
}

/** A client host that never fails, for the checks that depend on other hosts. */
export const steadyHost = 'apps';
/** No multiple of these is one of rollcall's waits, where a millisecond would decide whether a failure is told. */
const intervalsS = [7, 13, 23, 59];

export function thing(kind: Thing['kind'], name: string, more: Partial<Thing> = {}): Thing {
  return { kind, name, node: name, intervalS: 7, ...more };
}

export function randomFleet(random: SeededRandom, servers: number, hasLoopback: boolean): Fleet {
  const draw = (kind: Thing['kind'], name: string, more: Partial<Thing> = {}) =>
    thing(kind, name, { intervalS: kind === 'job' ? 23 : random.pick(intervalsS), ...more });
  const some = (probability: number, make: () => Thing[]) => (random.chance(probability) ? make() : []);
  const dependant = (dependsOn: Thing) => {
    const kind = random.pick(['check', 'check', 'website', 'job'] as const);
    return [
      draw(kind, `needs-${dependsOn.name}`, { dependsOn, ...(kind === 'check' && { node: steadyHost }) }),
    ];
  };
  const host = (n: number) => {
    const on = thing('host', `web-${n}`);
    const own = [
      on,
      draw('check', `disk-${n}`, { on, node: on.name }),
      draw('service', `api-${n}`, { on, node: on.name }),
    ];
    return [
      ...own,
      ...some(0.6, () => [draw('ping', `ping-${n}`, { on })]),
      ...some(0.6, () => dependant(random.pick(own))),
    ];
  };
  const website = (name: string) => {
    const parent = draw('website', name);
    return [parent, ...some(0.6, () => dependant(parent))];
  };
  const remote = (kind: Thing['kind'], name: string) => {
    const on = thing(kind, name);
    return [on, draw('website', `${name}-printer`, { on }), draw('job', `${name}-backup`, { on })];
  };
  const loopback = hasLoopback ? [[draw('website', 'grafana', { isLoopback: true })]] : [];
  // Most people begin with one server and nothing else.
  if (hasLoopback && random.chance(0.5)) return { servers, groups: [...loopback, [draw('website', 'blog')]] };
  const groups = [
    host(1),
    some(0.3, () => host(2)),
    website('router'),
    some(0.5, () => website('blog')),
    some(0.4, () => [draw('job', 'import')]),
    some(0.5, () => remote('remote host', 'office')),
    some(0.35, () => remote('site', 'shop')),
  ];
  return { servers, groups: [...loopback, ...groups.filter((group) => group.length > 0)] };
}

export function isMachine({ kind }: Thing): boolean {
  return kind === 'host' || kind === 'remote host' || kind === 'site';
}

/** Whether `each` is `parent`, or cannot work without it. */
export function needs(each: Thing | undefined, parent: Thing): boolean {
  return each !== undefined && (each === parent || needs(each.on ?? each.dependsOn, parent));
}
