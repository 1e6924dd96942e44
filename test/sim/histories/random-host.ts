/**
 * One host with a disk, two instances of a service of its own, and an instance of `api` that a scheduler
 * deploys as Nomad 1.11 does.
 */
import type { SeededRandom } from '../machine/random.ts';
import type { Check, NodeAction, Status, Step } from './history.ts';

export class RandomHost {
  readonly #random: SeededRandom;
  readonly #node: string;
  readonly #steps: Step[] = [];
  readonly #checks = new Map<string, Check>();
  #nowS = 1;
  #deployments = 0;
  #isInMaintenance = false;

  constructor(random: SeededRandom, node: string) {
    this.#random = random;
    this.#node = node;
  }

  run(durationS: number): Step[] {
    const random = this.#random;
    const healthy = [
      () => this.#deploy(),
      () => this.#canary(),
      () => this.#restart(),
      () => this.#stopJob(),
    ];
    const faults = [
      () => this.#change(),
      () => this.#change(),
      () => this.#change(),
      () => this.#flap(),
      () => this.#crashLoop(),
      () => this.#disappear(),
      () => this.#toggleMaintenance(),
    ];
    const episodes = random.chance(0.3) ? healthy : [...healthy, ...faults];
    this.#add({ kind: 'boot', checks: [] });
    this.#write('register', { id: 'disk', service: '', status: 'passing' });
    for (const id of ['cache-a', 'cache-b'].slice(random.int(0, 3))) {
      this.#write('register', { id, service: `cache-${this.#node}`, status: 'passing' });
    }
    for (this.#pause(); this.#nowS < durationS; this.#pause()) random.pick(episodes)();
    // This episode can take half an hour, so it comes last. A host that is gone for good has no more steps.
    if (episodes !== healthy && Number.isFinite(this.#nowS) && random.chance(0.2)) this.#slowCrashLoop();
    return this.#steps;
  }

  #change(): void {
    const check = this.#random.pick([...this.#checks.values()]);
    for (let left = this.#random.int(1, 4); left > 0; left--) {
      const status = this.#random.pick<Status>(['passing', 'warning', 'critical']);
      this.#write('status', { ...check, status });
      this.#pause();
      if (status !== 'passing') this.#maybeAcknowledge(check.id);
    }
  }

  #flap(): void {
    const random = this.#random;
    const check = random.pick([...this.#checks.values()]);
    const status = random.pick<Status>(['warning', 'critical']);
    const failingS = random.pick([2, 10, 45]);
    const passingS = random.pick([2, 2, 20]);
    for (let left = random.int(2, 12); left > 0; left--) {
      this.#write('status', { ...check, status }, failingS);
      this.#write('status', { ...check, status: 'passing' }, passingS);
    }
    if (random.chance(0.5)) this.#write('status', { ...check, status: 'critical' });
  }

  #deploy(): void {
    this.#stopInstance(this.#instance());
    this.#startInstance(this.#random.pick([3, 3, 20, 50]), true);
    this.#write('status', { ...this.#instance()!, status: 'passing' });
  }

  #canary(): void {
    const old = this.#instance();
    if (old?.status !== 'passing') return;
    this.#startInstance(this.#random.pick([3, 20]), true);
    this.#write('status', { ...this.#instance()!, status: 'passing' }, 5);
    this.#stopInstance(old);
  }

  #stopJob(): void {
    this.#stopInstance(this.#instance());
    this.#nowS += 120;
  }

  #crashLoop(): void {
    const hasNewIds = this.#random.chance(0.5);
    for (let left = this.#random.int(1, 14); left > 0; left--) {
      this.#stopInstance(this.#instance());
      this.#startInstance(15, hasNewIds);
    }
  }

  /**
   * A scheduler tries a service of this host again after long pauses. Sometimes the last try works, and is
   * stopped later.
   */
  #slowCrashLoop(): void {
    const random = this.#random;
    const check: Check = { id: 'worker', service: `worker-${this.#node}`, status: 'critical' };
    for (let left = random.int(1, 6); left > 0; left--) {
      this.#write('register', check, random.pick([1, 15, 50]));
      this.#write('deregister', check, 320);
    }
    if (random.chance(0.5)) return;
    this.#write('register', check, 50);
    this.#write('status', { ...check, status: 'passing' }, 10);
    this.#write('deregister', check, 120);
  }

  #instance(): Check | undefined {
    return this.#checks.get(`api#${this.#deployments}`);
  }

  #startInstance(failingS: number, hasNewId: boolean): void {
    if (hasNewId) this.#deployments += 1;
    this.#write('register', { id: `api#${this.#deployments}`, service: 'api', status: 'critical' }, failingS);
  }

  #stopInstance(check: Check | undefined): void {
    if (check === undefined) return;
    // Nomad does this to script checks.
    if (this.#random.chance(0.5)) this.#write('status', { ...check, status: 'critical' });
    this.#write('deregister', check, 2);
  }

  #restart(): void {
    this.#add({ kind: 'shutdown' }, this.#random.pick([2, 40, 200, 500]));
    this.#return();
  }

  #disappear(): void {
    const random = this.#random;
    const kind = random.pick(['crash', 'shutdown'] as const);
    this.#add({ kind }, kind === 'crash' ? random.pick([5, 40, 200]) : 700);
    this.#maybeAcknowledge('');
    if (random.chance(0.5)) {
      this.#return();
      return;
    }
    if (random.chance(0.6))
      this.#add({ kind: kind === 'crash' ? 'retire' : random.pick(['retire', 'reap'] as const) });
    this.#nowS = Number.POSITIVE_INFINITY;
  }

  /** After a reboot, services need some time to listen. */
  #return(): void {
    const checks = [...this.#checks.values()];
    if (this.#random.chance(0.4)) {
      this.#add({ kind: 'start', checks });
      return;
    }
    const starting = checks.map(
      (check): Check => (check.service === '' ? check : { ...check, status: 'critical' }),
    );
    this.#add({ kind: 'boot', checks: starting }, this.#random.pick([3, 20, 50]));
    for (const check of checks) if (check.service !== '') this.#write('status', check);
  }

  #toggleMaintenance(): void {
    this.#isInMaintenance = !this.#isInMaintenance;
    this.#add({ kind: 'maintenance', isEnabled: this.#isInMaintenance });
  }

  #maybeAcknowledge(id: string): void {
    if (this.#random.chance(0.3)) this.#add({ kind: 'acknowledge', id }, this.#random.int(1, 30));
  }

  #pause(): void {
    this.#nowS += this.#random.int(1, this.#random.pick([5, 40, 200]));
  }

  #write(kind: 'register' | 'status' | 'deregister', check: Check, pauseS = 0): void {
    if (kind === 'deregister') this.#checks.delete(check.id);
    else this.#checks.set(check.id, check);
    this.#add({ kind, ...check }, pauseS);
  }

  #add(action: NodeAction, pauseS = 0): void {
    this.#steps.push({ atS: this.#nowS, node: this.#node, ...action });
    this.#nowS += pauseS;
  }
}
