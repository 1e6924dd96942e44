/** A random catalog, and random things that happen to it. Each goes both to the state machine and to the model. */
import type { CommandBody } from '../../../../../server/state/fsm/command.ts';
import { SeededRandom } from '../../../../sim/machine/random.ts';
import type { FsmHarness } from '../../../fsm-harness.ts';
import { acknowledge, silence } from '../../commands.ts';
import type { CheckKeys, Fleet } from '../../fleet.ts';
import {
  type Check,
  type Dependency,
  type Instance,
  isHost,
  type Model,
  type Node,
  nameOf,
} from './model.ts';

export const services = ['postgres', 'cart', 'search'];
export const teams = ['shop', 'data', 'web'];
export const tags = ['blue', 'green'];
export const racks = ['a1', 'b2'];

export interface Cluster {
  readonly fleet: Fleet;
  readonly fsm: FsmHarness;
  write(body: CommandBody): void;
}

export class World implements Model {
  readonly nodes: Node[] = [];
  readonly instances: Instance[] = [];
  readonly checks: Check[] = [];
  readonly silences: Model['silences'] = new Map();
  /** The catalog and all steps so far, for people. */
  readonly story: string[] = [];
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  /** Decides only the alphabetical order of the nodes, and the order of each `depends_on`. */
  readonly #order: SeededRandom;

  /** Worlds with the same seed and another `variant` differ only in names and in the order of `depends_on`. */
  constructor(cluster: Cluster, seed: number, variant = 0) {
    this.#cluster = cluster;
    this.#random = new SeededRandom(`world ${seed}`);
    this.#order = new SeededRandom(`order ${seed} ${variant}`);
    this.#invent();
    this.#inventDependencies();
    this.#register();
  }

  /** Lets one random thing happen. */
  step(): void {
    const random = this.#random;
    const node = random.pick(this.nodes);
    const check = random.pick(this.checks);
    const choice = random.int(0, 20);
    if (choice < 6) this.#change(check);
    else if (choice < 10)
      this.#failWithParents(random.pick([check, ...this.withSeveralParents()]), new Set());
    else if (choice < 14)
      this.#changeNode(random.pick(this.nodes.filter((each) => isHost(each) || each.kind === 'site')));
    else if (choice < 16) this.#changeMaintenance(node);
    else if (choice < 17) this.#changeInstanceMaintenance(random.pick(this.instances));
    else if (choice < 19) this.#changeSilence(node, check);
    else this.#acknowledge(random.chance(0.5) ? node : check);
  }

  /** A host or a site fails, and the targets that no other agent checks become stale. */
  fail(node: Node): void {
    if (node.state !== 'up') return;
    const running = this.nodes.filter((each) => each.site === (node.site ?? node) && each.state === 'up');
    // The servers cannot tell the last host of a site from its link.
    const failed = node.site !== undefined && running.length === 1 ? node.site : node;
    this.tell(`${failed.name} fails`);
    if (failed.kind === 'site') this.#fleet.failSite(failed.name);
    else this.#fleet.fail(failed.name);
    this.#setState(failed, 'failed');
    if (failed.kind === 'site') for (const host of running) this.#setState(host, 'cut off');
  }

  withSeveralParents(): Check[] {
    return this.checks.filter(({ node, dependsOn }) => dependsOn.length + node.dependsOn.length > 1);
  }

  tell(text: string): void {
    this.story.push(`${Math.round(this.#cluster.fsm.clusterMs / 1_000)} s: ${text}`);
  }

  get #fleet(): Fleet {
    return this.#cluster.fleet;
  }

  #invent(): void {
    const random = this.#random;
    const some = <T>(min: number, max: number, make: () => T) =>
      Array.from({ length: random.int(min, max + 1) }, make);
    const clients = some(2, 4, () => this.#addNode('client', 'app'));
    const workers = some(0, 2, () => this.#addNode('client', 'worker', { isKubernetesNode: true }));
    const sites = some(0, 2, () => this.#addNode('site', 'shop', { rack: '' }));
    const remotes = [
      ...sites.flatMap((site) => some(1, 3, () => this.#addNode('remote', 'till', { site }))),
      ...some(0, 1, () => this.#addNode('remote', 'home')),
    ];
    const hosts = [...clients, ...remotes];
    for (const node of hosts)
      if (random.chance(0.6)) this.#addCheck(node, 'disk', { affectsDiscovery: random.chance(0.3) });
    for (const service of services) {
      const nodes = random.shuffle(hosts).slice(0, random.int(1, 4));
      const minPassing = nodes.length > 1 && random.chance(0.3) ? 2 : 0;
      for (const node of nodes) {
        const team = random.pick(teams);
        const instance = { node, service, tag: random.pick(tags), team, minPassing, inMaintenance: false };
        this.instances.push(instance);
        this.#addCheck(node, `${service}-ready`, { instance, team });
        if (random.chance(0.3))
          this.#addCheck(node, `${service}-backup`, { instance, team, affectsDiscovery: false });
      }
    }
    some(1, 3, () => {
      const agents = random
        .shuffle(remotes.length > 0 && random.chance(0.7) ? remotes : hosts)
        .slice(0, random.int(1, 3));
      this.#addCheck(this.#addNode('target', 'device', { agents }), 'port', {
        affectsDiscovery: random.chance(0.85),
      });
    });
    some(0, 2, () =>
      this.#addCheck(
        this.#addNode('job', 'job', { agents: random.shuffle(remotes).slice(0, random.int(0, 2)) }),
        'run',
      ),
    );
    const watcher = clients[0]!;
    for (const host of workers) {
      const ofItem = { affectsDiscovery: false };
      const nodeItem = this.#addCheck(watcher, `kubernetes:node/${host.name}`, { ...ofItem, item: { host } });
      this.#addCheck(watcher, `kubernetes:deployment/on-${host.name}`, {
        ...ofItem,
        item: { host, nodeItem },
      });
    }
  }

  #addNode(kind: Node['kind'], role: string, fields: Partial<Node> = {}): Node {
    const name = `${this.#order.pick([...'abcdefgh'])}-${role}-${this.nodes.length}`;
    const healthy = { state: 'up', changedAtMs: 0, maintenance: 'none', isAcknowledged: false } as const;
    const node = {
      name,
      kind,
      rack: this.#random.pick(racks),
      dependsOn: [],
      agents: [],
      ...healthy,
      ...fields,
    };
    this.nodes.push(node);
    return node;
  }

  #addCheck(node: Node, id: string, fields: Partial<Check> = {}): Check {
    const healthy = { status: 'passing', changedAtMs: 0, isAcknowledged: false } as const;
    const check = {
      node,
      id,
      team: this.#random.pick(teams),
      affectsDiscovery: true,
      dependsOn: [],
      ...healthy,
      ...fields,
    };
    this.checks.push(check);
    return check;
  }

  /** Anything can depend on anything, so there are cycles too. */
  #inventDependencies(): void {
    const random = this.#random;
    const density = random.pick([0.2, 0.4, 0.6]);
    const checks = this.checks.filter(({ item }) => item === undefined);
    for (const node of this.nodes) {
      const others = this.nodes.filter((each) => each !== node);
      while (isHost(node) && node.dependsOn.length < 2 && random.chance(density / 2))
        node.dependsOn.push(random.pick(others));
    }
    for (const check of checks) {
      while (check.dependsOn.length < 3 && random.chance(density)) {
        const { node, service } = random.pick(this.instances);
        const choices = [
          { node: random.pick(this.nodes.filter((each) => each !== check.node)) },
          { check: random.pick(checks.filter((each) => each !== check)) },
          { service },
          { node, service },
        ];
        check.dependsOn.push(random.pick<Dependency>(choices));
      }
    }
  }

  #register(): void {
    for (const node of this.nodes) {
      const { name, kind, rack, site, agents, isKubernetesNode = false } = node;
      const parents = this.#order.shuffle(node.dependsOn).map((each) => each.name);
      const meta = { rack, ...(parents.length > 0 && { depends_on: parents.join(',') }) };
      const links = [site ?? [], agents].flat().map((each) => each.name);
      this.story.push(`${kind} ${name} ${JSON.stringify(meta)} ${links.join(' ')}`);
      if (!isHost(node)) continue;
      this.#fleet.addHost(name, {
        meta,
        isNode: isKubernetesNode,
        ...(kind === 'remote' && { site: site?.name ?? '' }),
      });
      this.#sync(node);
    }
    for (const { node, service, tag, minPassing } of this.instances)
      this.story.push(`service ${service} on ${node.name}, tag ${tag}, min_passing ${minPassing}`);
    for (const check of this.checks) {
      const { name, kind, rack } = check.node;
      // The leader sorts the agents of a target by name.
      const agents = check.node.agents.map((each) => each.name).sort();
      const { affects_discovery: _, ...keys } = this.#keysOf(check);
      if (kind === 'target') this.#fleet.addTarget(name, agents, this.#keysOf(check), { rack });
      if (kind === 'job') this.#fleet.addJob(name, { ...keys, meta: { rack } }, agents[0]);
      this.story.push(`check ${nameOf(check)} ${JSON.stringify(this.#keysOf(check))}`);
    }
  }

  readonly #keys = new Map<Check, CheckKeys>();

  #keysOf(check: Check): CheckKeys {
    const keys = this.#keys.get(check) ?? {
      labels: { team: check.team },
      ...(!check.affectsDiscovery && { affects_discovery: false }),
      depends_on: this.#order.shuffle(check.dependsOn).map(({ node, service, check: parent }) => {
        if (parent === undefined) return { ...(node && { node: node.name }), ...(service && { service }) };
        return { ...(parent.node !== check.node && { node: parent.node.name }), check: parent.id };
      }),
    };
    this.#keys.set(check, keys);
    return keys;
  }

  /** The agent of a host that has just started registers all that it has. */
  #sync(host: Node): void {
    for (const { node, service, tag, minPassing, inMaintenance } of this.instances) {
      if (node !== host) continue;
      this.#fleet.addService(host.name, service, { tags: [tag], ...(minPassing > 0 && { minPassing }) });
      if (inMaintenance) this.#fleet.setMaintenance(host.name, true, service);
    }
    if (host.maintenance !== 'none') this.#fleet.setMaintenance(host.name, true);
    for (const check of this.checks) if (check.node === host) this.#report(check);
  }

  #report(check: Check): void {
    const { node, id, status, item, instance, team } = check;
    const { name } = node;
    if (status === 'late') this.#fleet.miss(name);
    else if (node.kind === 'target' || status === 'stale') this.#fleet.setTarget(name, status);
    else if (node.kind === 'job')
      this.#fleet.report(name, status === 'passing' ? status : 'critical', node.agents[0]?.name);
    else if (item)
      this.#fleet.setItem(name, id.replace('kubernetes:', ''), status, [item.host.name], { team });
    else this.#fleet.setCheck(name, id, status, { ...this.#keysOf(check), service: instance?.service ?? '' });
  }

  #setStatus(check: Check, status: Check['status']): void {
    if (status === check.status) return;
    this.tell(`${nameOf(check)} is ${status}`);
    // An acknowledgement lasts for as long as the problem stays critical.
    if (status === 'passing' || status === 'warning') check.isAcknowledged = false;
    Object.assign(check, { status, changedAtMs: this.#cluster.fsm.clusterMs });
    this.#report(check);
  }

  /** Does nothing if no agent could report the status. */
  #change(
    check: Check,
    wanted = this.#random.pick(['passing', 'passing', 'warning', 'critical', 'critical'] as const),
  ): void {
    const { node, status } = check;
    const canReport =
      node.state === 'up' && (node.agents.length === 0 || node.agents.some(({ state }) => state === 'up'));
    if (node.kind === 'job' && (wanted === 'warning' || !canReport)) {
      if (status === 'passing' && node.maintenance !== 'pause') this.#setStatus(check, 'late');
    } else if (canReport) this.#setStatus(check, wanted);
  }

  /** Failures that have nothing to do with each other would rarely form a chain. */
  #failWithParents(check: Check, seen: Set<Check>): void {
    if (seen.has(check)) return;
    const isParent = seen.size > 0;
    seen.add(check);
    const isFirst = this.#random.chance(0.3);
    if (isFirst) this.#change(check, 'critical');
    const { host, nodeItem } = check.item ?? {};
    const nodes = [...check.node.dependsOn, ...check.node.agents, ...(host ? [host] : [])];
    const parents: Dependency[] = [
      ...check.dependsOn,
      ...nodes.map((node) => ({ node })),
      ...(nodeItem ? [{ check: nodeItem }] : []),
    ];
    for (const { node, service, check: parent } of parents.filter(() => this.#random.chance(0.7))) {
      const isNamed = (each: Check) =>
        parent ? each === parent : (node ?? each.node) === each.node && each.instance?.service === service;
      if (node && service === undefined && node.kind !== 'target' && node.kind !== 'job')
        this.#takeDown(node);
      else
        for (const each of this.checks.filter(isNamed))
          if (this.#random.chance(0.8)) this.#failWithParents(each, seen);
    }
    if (!isFirst) this.#change(check, 'critical');
    if (isParent && this.#random.chance(0.25)) this.#changeSilence(check.node, check);
  }

  #takeDown(node: Node): void {
    if (node.state !== 'up') return;
    if (node.kind !== 'client' || this.#random.chance(node.isKubernetesNode ? 0.5 : 0.8)) {
      this.fail(node);
      return;
    }
    this.tell(`${node.name} is shut down`);
    this.#fleet.shutDown(node.name);
    this.#setState(node, 'stopped');
  }

  #changeNode(node: Node): void {
    const { state, site } = node;
    if (state === 'up') {
      this.#takeDown(node);
      return;
    }
    const returning = site?.state === 'failed' ? site : node;
    this.tell(`${returning.name} returns`);
    if (returning.kind === 'site') this.#fleet.recoverSite(returning.name);
    else this.#fleet.start(node.name);
    for (const each of this.nodes)
      if (each === returning || (each.site === returning && each.state === 'cut off'))
        this.#setState(each, 'up');
    if (state === 'stopped') this.#sync(node);
  }

  #setState(node: Node, state: Node['state']): void {
    Object.assign(node, { state, changedAtMs: this.#cluster.fsm.clusterMs, isAcknowledged: false });
    for (const check of this.checks) {
      if (check.node.kind !== 'target') continue;
      if (check.node.agents.every((agent) => agent.state !== 'up')) this.#setStatus(check, 'stale');
      else if (check.status === 'stale') this.#setStatus(check, 'passing');
    }
  }

  #changeMaintenance(node: Node): void {
    const { name, kind, state, maintenance: before } = node;
    if (isHost(node) && state !== 'up') return;
    const isPause = (kind === 'target' || kind === 'job') && this.#random.chance(0.7);
    node.maintenance = before !== 'none' ? 'none' : isPause ? 'pause' : 'maintenance';
    const enable = before === 'none';
    this.tell(enable ? `${node.maintenance} of ${name} begins` : `${before} of ${name} ends`);
    if (isHost(node)) this.#fleet.setMaintenance(name, enable);
    else if ([before, node.maintenance].includes('pause')) this.#fleet.setPaused(name, enable);
    else this.#fleet.setAppliedMaintenance(name, enable, enable ? 86_400_000 : undefined);
  }

  #changeInstanceMaintenance(instance: Instance): void {
    if (instance.node.state !== 'up') return;
    instance.inMaintenance = !instance.inMaintenance;
    this.tell(`maintenance of ${nameOf(instance)} ${instance.inMaintenance ? 'begins' : 'ends'}`);
    this.#fleet.setMaintenance(instance.node.name, instance.inMaintenance, instance.service);
  }

  /** There are three silences at most. */
  #changeSilence(node: Node, check: Check): void {
    const id = `silence-${this.#random.int(0, 3)}`;
    const { key, name } = this.#random.pick([
      { key: 'node', name: node.name },
      { key: 'node', name: check.node.name },
      { key: 'check', name: check.id },
      { key: 'service', name: this.#random.pick(services) },
    ] as const);
    if (this.silences.delete(id)) {
      this.tell(`${id} ends`);
      this.#cluster.write({ kind: 'silence.remove', id });
      return;
    }
    this.tell(`${id} covers the ${key} ${name}`);
    this.silences.set(id, { key, name });
    this.#cluster.write(silence(id, { [key]: name }));
  }

  #acknowledge(problem: Node | Check): void {
    const isCheck = 'id' in problem;
    if (isCheck ? problem.status !== 'critical' : problem.state !== 'failed') return;
    this.tell(`${nameOf(problem)} is acknowledged`);
    problem.isAcknowledged = true;
    this.#cluster.write(
      acknowledge(isCheck ? { node: problem.node.name, check: problem.id } : { node: problem.name }),
    );
  }
}
