/** A random world with random routes and a notification core. */
import type { NotifySettings } from '../../../../../proto/schema/notify/settings.ts';
import { commandLevels } from '../../../../../proto/version.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import { Fleet } from '../../fleet.ts';
import { webhook } from '../../receivers.ts';
import type { Route } from '../../scenario.ts';
import { CoreHarness } from '../decider-harness.ts';
import { criticalProblems, faultOf, type Match, selects } from './model.ts';
import { racks, services, tags, teams, World } from './world.ts';

const shared = ['ann', 'bob', 'cat', 'dan', 'eve', 'fay'];
/** Each has a route for only one check, and so hears of no other failure by chance. */
const owners = ['gus', 'hal', 'ida', 'joe'];
const receivers = [...shared, ...owners];

export class RandomRun extends CoreHarness {
  readonly fleet = new Fleet(this.fsm);
  readonly world: World;
  readonly settings: NotifySettings;
  readonly #name: string;
  readonly #random: SeededRandom;
  readonly #routes: ReadonlyArray<{ readonly match: Match; readonly route: Route }>;

  /** Nothing has failed yet, and the start periods are over. See `World` for `variant`. */
  constructor(seed: number, variant = 0) {
    super({ receivers: receivers.map(webhook) });
    this.#name = `seed ${seed}, variant ${variant}`;
    this.#random = new SeededRandom(`run ${seed}`);
    this.write({ kind: 'level.raise', level: commandLevels.supported });
    this.world = new World(this, seed, variant);
    const owned = this.#random.shuffle(this.world.withSeveralParents()).slice(0, owners.length);
    this.#routes = [
      ...Array.from({ length: this.#random.int(2, 8) }, () => this.#randomRoute()),
      ...owned.map(({ node, id }, at) => {
        const match = { node: node.name, check: id };
        return { match, route: { receiver: owners[at]!, match } };
      }),
    ];
    for (const { route } of this.#routes) this.world.story.push(`route ${JSON.stringify(route)}`);
    this.settings = { receivers: receivers.map(webhook), routes: this.#routes.map(({ route }) => route) };
    this.restart(this.settings);
    this.wait(120);
  }

  /** Lets some things happen, and then nothing for 30 minutes. */
  play(): void {
    const random = this.#random;
    for (let left = random.int(1, 9); left > 0; left--) {
      this.world.step();
      this.wait(random.pick([0, 1, 5, 20, 45, 100, 700]));
      if (!random.chance(0.1)) continue;
      this.world.tell('another server becomes the leader');
      this.fsm.beginTerm();
      this.restart();
    }
    this.wait(30 * 60);
  }

  /** Like `pass`, but without the leader's look at the state in every second, which takes most of the time. */
  wait(seconds: number): void {
    const { fsm } = this;
    const endMs = fsm.clusterMs + seconds * 1_000;
    this.settle();
    while (fsm.clusterMs < endMs) {
      const dueMs = Math.max(fsm.clusterMs + 1, Math.ceil(this.core.passClusterMs()));
      const stepMs = Math.min(dueMs, endMs, fsm.clusterMs + 20_000) - fsm.clusterMs;
      fsm.clusterMs += stepMs;
      fsm.wallMs += stepMs;
      this.settle();
    }
  }

  /** The problems of which the last that the receiver has heard is that they are critical. */
  knownTo(receiver: string): Set<string> {
    const known = new Set<string>();
    for (const queued of this.sent) {
      for (const { node, check, serviceName, status, resolvedWallMs } of queued.receiver === receiver
        ? queued.alerts
        : []) {
        const name = node === '' ? `/${serviceName}` : `${node}/${check}`;
        if (resolvedWallMs === null && ['critical', 'stale', 'failed', 'missing'].includes(status))
          known.add(name);
        else known.delete(name);
      }
    }
    return known;
  }

  /** The receivers that have got any notification. */
  reached(): string[] {
    return receivers.filter((name) => this.sent.some(({ receiver }) => receiver === name));
  }

  /** Compares the notifications with the model. Call it after 30 minutes in which nothing has happened. */
  faults(): string[] {
    const { world } = this;
    return criticalProblems(world).flatMap((problem) =>
      this.#routes
        .filter(({ match }) => selects(world, match, problem))
        .flatMap(({ route }) => [route.receiver, route.escalate_to ?? []].flat())
        .flatMap((receiver) => {
          const fault = faultOf(world, problem, this.knownTo(receiver));
          return fault === null ? [] : `${receiver} ${fault}`;
        }),
    );
  }

  /** The seed, all that has happened, and all notifications. */
  story(): string {
    const startWallMs = this.fsm.wallMs - this.fsm.clusterMs;
    const sent = this.sent.map(
      (queued) =>
        `${Math.round((queued.createdWallMs - startWallMs) / 1_000)} s: to ${queued.receiver}: ${this.render(queued).title}`,
    );
    return [this.#name, ...this.world.story, ...sent, ''].join('\n');
  }

  #randomRoute(): { match: Match; route: Route } {
    const random = this.#random;
    const { nodes, checks } = this.world;
    const sites = nodes.filter(({ kind }) => kind === 'site').map(({ name }) => name);
    const choices: Match[] = [
      { kind: random.pick(['check', 'node', 'service']) },
      { severity: 'critical' },
      { node: random.pick(nodes).name },
      { node: random.pick(['*-app-*', '*-till-*', '*-device-*', '*-job-*', '*-worker-*', '!*-app-*']) },
      { site: random.pick([...sites, '*-shop-*']) },
      { service: random.pick([...services, '!cart']) },
      { check: random.pick(checks).id },
      { tag: random.pick(tags) },
      { datacenter: 'dc1' },
      { team: random.pick(teams) },
      { rack: random.pick(racks) },
    ];
    const match = { ...random.pick(choices), ...(random.chance(0.25) && random.pick(choices)) };
    const { team, rack, ...keys } = match;
    const [receiver, other] = random.shuffle(shared);
    const route = {
      receiver,
      match: { ...keys, ...(team && { labels: { team } }), ...(rack && { meta: { rack } }) },
      ...(random.chance(0.3) && { delay: random.pick(['0s', '30s', '5m']) }),
      ...(random.chance(0.3) && { group: random.pick(['node', 'service', 'check', 'datacenter', 'team']) }),
      ...(random.chance(0.2) && { escalate_after: random.pick(['1m', '10m']), escalate_to: other }),
    } as Route;
    return { match, route };
  }
}
