/** Random commands that change few nodes, services and checks in all ways that the state machine knows. */
import type { OwnCheck, OwnService } from '../../../../proto/schema/catalog.ts';
import type { JournalRecord } from '../../../../proto/schema/journal.ts';
import type { FilterWords } from '../../../sim/checkers/random-filters.ts';
import type { SeededRandom } from '../../../sim/machine/random.ts';
import { applicant, hostOf, joinTokenOf, tokenFields } from '../../api/enrollment/fixtures.ts';
import { checkOf, type FsmHarness, identityOf, membershipOf, serviceOf } from '../../fsm-harness.ts';

const agents = ['s2', 'web-1', 'web-2', 'till-1'];
const others = ['ext-1', 'blog', 'printer'];
const serviceIds = ['a', 'b'];
const serviceNames = ['shop', 'cart'];

export const words: FilterWords = {
  nodes: [...agents, ...others, 'lisbon'],
  sites: ['lisbon', 'porto'],
  services: [...serviceIds, ...serviceNames, 'consul'],
  checks: ['http', 'disk', 'port'],
  tags: ['blue', 'green'],
  labels: ['team=shop', 'team=ops'],
};

/** A record without what every record has. */
type Step<Each = JournalRecord> = Each extends unknown ? Omit<Each, 'revision' | 'observedAtWallMs'> : never;

export class RandomChanges {
  readonly #harness: FsmHarness;
  readonly #random: SeededRandom;
  readonly #sites = new Map<string, string>();
  #runs = 0;

  constructor(harness: FsmHarness, random: SeededRandom) {
    this.#harness = harness;
    this.#random = random;
    const joinTokens = [joinTokenOf('join', { role: 'remote', site: 'lisbon', services: ['shop'] })];
    const host = hostOf('s1', 'server');
    harness.commit({ kind: 'enrollment.init', host, caFingerprint: 'ca', joinTokens, ...tokenFields() });
    harness.commit({ kind: 'enrollment.enroll', ...applicant('till-1', 'join', 'remote'), ...tokenFields() });
  }

  next(): void {
    const [harness, random] = [this.#harness, this.#random];
    const { catalog } = harness.fsm.state;
    const node = random.pick(agents);
    const { life = 1, id: nodeId = `id-${node}` } = catalog.node(node) ?? {};
    if (random.chance(0.1)) this.#sites.set(node, random.pick(['', ...words.sites]));
    const identity = { ...identityOf(node, nodeId), meta: this.#metaWith(this.#sites.get(node)) };
    const journal = () => {
      const { revision = 0 } = catalog.node(node) ?? {};
      const run = `run ${++this.#runs}`;
      const records = this.#some(() => this.#step(node)).map((step, at) => ({
        ...step,
        ...{ revision: revision + at + 1, observedAtWallMs: harness.wallMs, run },
      }));
      harness.commit({ kind: 'journal', identity, journalId: node, records });
    };
    const alive = () => harness.commit({ kind: 'node.alive', identity, incarnation: 1 });
    const commands = [
      ...[journal, journal, journal, journal, journal, journal, alive, alive],
      () => harness.failed(node, life),
      () => harness.commit({ kind: 'node.left', node, life, cause: 'leave' }),
      () => harness.commit({ kind: 'node.left', node, life, cause: random.pick(['leave', 'operator']) }),
      () => harness.commit({ kind: 'node.reap', node, life }),
      () => node !== 'till-1' && harness.commit({ kind: 'node.retire', node, isLeaving: random.chance(0.5) }),
      () => harness.alive(node, `id-${random.pick([...agents, 'new'])}`),
      () => {
        const state = random.pick(['failed', 'left'] as const);
        const times = { goneWallMs: harness.wallMs - 100, returnedWallMs: harness.wallMs };
        harness.commit({ kind: 'node.absence', node, nodeId, state, ...times, evidence: null });
      },
      () => {
        const rows = { services: this.#some(() => this.#service()), checks: this.#some(() => this.#check()) };
        const { revision = 0 } = catalog.node(node) ?? {};
        harness.commit({ kind: 'sync', identity, journalId: node, revision, ...rows });
      },
      () => harness.commitMembership(membershipOf(random.chance(0.5) ? ['id-s1', 'id-s2'] : ['id-s1'])),
      () => this.#register(),
      () =>
        harness.commit({
          kind: 'catalog.deregister',
          node: random.pick([node, 'ext-1']),
          serviceId: random.pick(['', '', ...serviceIds]),
          checkId: random.pick(['', ...words.checks]),
        }),
      () => harness.define({ targets: ['blog', 'printer'].flatMap((name) => this.#target(name)) }, true),
      () => harness.commit({ kind: 'targets.assign', moves: [[random.pick(others), [node]]] }),
      () => {
        const maintained = { node: random.pick([...others, 'lisbon']), enable: random.chance(0.5) };
        harness.commit({ kind: 'fleet.maintenance', ...maintained, reason: 'work', durationMs: 20_000 });
      },
      () => harness.commit({ kind: 'maintenance.expire' }),
      // A server that restarts from its snapshot.
      () => random.chance(0.2) && harness.fsm.replace(harness.fsm.copy().state),
    ];
    random.pick(commands)();
  }

  #some<Item>(make: () => Item): Item[] {
    return Array.from({ length: this.#random.int(1, 4) }, make);
  }

  #metaWith(site = ''): Record<string, string> {
    return site === '' ? {} : { site };
  }

  #labels(): { team: string } | undefined {
    return this.#random.pick([undefined, { team: 'shop' }, { team: 'ops' }]);
  }

  #service(): OwnService {
    const random = this.#random;
    const tags = words.tags.filter(() => random.chance(0.5));
    return serviceOf(random.pick(serviceIds), { name: random.pick(serviceNames), tags });
  }

  #check(): OwnCheck {
    const random = this.#random;
    const serviceId = random.pick(['', ...serviceIds]);
    if (random.chance(0.2)) {
      const id = serviceId === '' ? '_node_maintenance' : `_service_maintenance:${serviceId}`;
      const startWallMs = this.#harness.wallMs;
      const limit = random.chance(0.5) && { timeLimit: { id: startWallMs, startWallMs, durationMs: 15_000 } };
      return checkOf(id, { serviceId, type: 'maintenance', status: 'critical', notes: 'work', ...limit });
    }
    const Labels = this.#labels();
    const status = random.pick(['passing', 'warning', 'critical'] as const);
    return checkOf(random.pick(words.checks), { serviceId, status, definition: Labels ? { Labels } : {} });
  }

  #step(node: string): Step {
    const random = this.#random;
    const check = this.#check();
    const { name = 'shop' } = this.#harness.fsm.state.catalog.service(node, check.serviceId) ?? {};
    const result: Step = {
      kind: 'check.status',
      check: check.id,
      ...(check.serviceId !== '' && { service: { id: check.serviceId, name } }),
      definition: check.definition,
      status: random.pick(['passing', 'warning', 'critical'] as const),
      output: '',
      cause: 'check',
    };
    return random.pick<Step>([
      { kind: 'service.put', service: this.#service() },
      { kind: 'service.put', service: this.#service() },
      { kind: 'service.remove', service: random.pick(serviceIds) },
      { kind: 'check.put', check },
      { kind: 'check.put', check },
      { kind: 'check.remove', check: check.id },
      result,
      result,
    ]);
  }

  #register(): void {
    const random = this.#random;
    const { node: name, nodeId: _, ...host } = identityOf('ext-1');
    const meta = this.#metaWith(random.pick(['', ...words.sites]));
    this.#harness.commit({
      kind: 'catalog.register',
      node: { ...host, name, id: '', meta, skipUpdate: false },
      service: random.chance(0.5) ? this.#service() : null,
      checks: [{ ...this.#check(), node: name, serviceName: '', serviceTags: [] }],
    });
  }

  #target(name: string): object[] {
    const random = this.#random;
    const depends_on = random.pick([undefined, [{ node: 'till-1' }], [{ node: 'web-1' }]]);
    const check = { id: 'port', tcp: `${name}:80`, interval: '5s', labels: this.#labels(), depends_on };
    const meta = this.#metaWith(random.pick(['', '', ...words.sites]));
    return random.chance(0.8) ? [{ name, meta, checks: [check] }] : [];
  }
}
