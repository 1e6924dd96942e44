/**
 * What a test has built and broken, and what the documents conclude from that. This file imports nothing from
 * the product, so that a wrong rule in the product cannot be wrong here in the same way.
 */

export interface Node {
  readonly name: string;
  readonly kind: 'client' | 'remote' | 'site' | 'target' | 'job';
  readonly rack: string;
  /** From `node_meta`. */
  readonly dependsOn: Node[];
  /** The site of a remote host. */
  readonly site?: Node | undefined;
  /** The hosts that check a target, or the remote host through which a cron job reports. */
  readonly agents: readonly Node[];
  readonly isKubernetesNode?: boolean;
  state: 'up' | 'failed' | 'cut off' | 'stopped';
  changedAtMs: number;
  maintenance: 'none' | 'maintenance' | 'pause';
  isAcknowledged: boolean;
}

export interface Instance {
  readonly node: Node;
  readonly service: string;
  readonly tag: string;
  readonly team: string;
  readonly minPassing: number;
  inMaintenance: boolean;
}

export interface Dependency {
  readonly node?: Node;
  readonly service?: string;
  readonly check?: Check;
}

export interface Check {
  readonly node: Node;
  readonly id: string;
  readonly instance?: Instance;
  readonly team: string;
  readonly affectsDiscovery: boolean;
  readonly dependsOn: Dependency[];
  /** For an item of the check `kubernetes`: its Node, and for a workload also the item of that Node. */
  readonly item?: { readonly host: Node; readonly nodeItem?: Check };
  status: 'passing' | 'warning' | 'critical' | 'stale' | 'late';
  changedAtMs: number;
  isAcknowledged: boolean;
}

/** A whole service. */
export interface Service {
  readonly name: string;
  readonly instances: readonly Instance[];
}

export type Problem = Node | Check | Service;
/** An instance is a failed parent only because of its maintenance. */
type Failure = Node | Check | Instance;

type Key =
  'kind' | 'severity' | 'node' | 'site' | 'service' | 'check' | 'tag' | 'datacenter' | 'team' | 'rack';
/** One pattern for each key. `team` is a label, and `rack` is metadata of the node. */
export type Match = Partial<Record<Key, string>>;
type Values = Partial<Record<Key, string | undefined>>;

export interface Model {
  readonly nodes: Node[];
  readonly instances: Instance[];
  readonly checks: Check[];
  readonly silences: Map<string, { readonly key: 'node' | 'service' | 'check'; readonly name: string }>;
}

const missingAfterMs = 10 * 60_000;

const isNode = (each: Problem | Failure): each is Node => 'kind' in each;
const isCheck = (each: Problem | Failure): each is Check => 'id' in each;
const isService = (each: Problem | Failure): each is Service => 'instances' in each;
export const isHost = ({ kind }: Node) => kind === 'client' || kind === 'remote';
const isDown = ({ state }: Node) => state === 'failed' || state === 'cut off';
const isCritical = ({ node, status }: Check) =>
  node.state !== 'stopped' && (status === 'critical' || status === 'late');

/** As `node/check`, `node/`, or `/service`. */
export function nameOf(each: Problem | Failure): string {
  if (isNode(each)) return `${each.name}/`;
  if (isService(each)) return `/${each.name}`;
  return `${each.node.name}/${isCheck(each) ? each.id : each.service}`;
}

/** The critical problems of a model in which nothing has changed for longer than `missing_after`. */
export function criticalProblems(model: Model): Problem[] {
  const services = [...new Set(model.instances.map(({ service }) => service))].map((name) => ({
    name,
    instances: model.instances.filter(({ service }) => service === name),
  }));
  return [
    ...model.nodes.filter(({ state }) => state !== 'up'),
    ...model.checks.filter((check) => isCritical(check) || check.status === 'stale'),
    ...services.filter((service) => {
      const running = service.instances.filter(({ node }) => node.state !== 'stopped');
      const up = running.filter((each) => !isOutOfService(each) && blockersOf(model, each).length === 0);
      const needed = Math.max(1, ...running.map(({ minPassing }) => minPassing));
      return up.length < needed && causesOf(model, service).length > 0;
    }),
  ];
}

/** The maintenance of a site takes nothing out of service discovery. */
function isOutOfService({ node, inMaintenance }: Instance): boolean {
  return inMaintenance || node.maintenance !== 'none';
}

/** The failures that keep an instance out of service discovery. */
function blockersOf({ checks }: Model, instance: Instance): Array<Node | Check> {
  const { node } = instance;
  const own = checks.filter((check) => check.node === node && (check.instance ?? instance) === instance);
  return [
    ...(node.state === 'up' ? [] : [node]),
    ...own.filter((check) => check.affectsDiscovery && isCritical(check)),
  ];
}

function causesOf(model: Model, { instances }: Service): Array<Node | Check> {
  return instances.filter((each) => !isOutOfService(each)).flatMap((each) => blockersOf(model, each));
}

function siteOf(model: Model, node: Node): Node | undefined {
  const shared = (sites: ReadonlyArray<Node | undefined>) =>
    new Set(sites).size === 1 ? sites[0] : undefined;
  const direct = (each: Node) =>
    each.kind === 'site' ? each : (each.site ?? shared(each.agents.map(({ site }) => site)));
  if (direct(node) !== undefined || isHost(node)) return direct(node);
  const { dependsOn } = model.checks.find((check) => check.node === node)!;
  const parents = [...node.dependsOn, ...dependsOn.flatMap((each) => each.node ?? each.check?.node ?? [])];
  return shared(parents.flatMap((each) => direct(each) ?? []));
}

function isInMaintenance(model: Model, node: Node): boolean {
  return node.maintenance === 'maintenance' || siteOf(model, node)?.maintenance === 'maintenance';
}

/** The hosts for which the failure of a site stands. */
function hostsOf({ nodes }: Model, site: Node): Node[] {
  return nodes.filter((node) => node.site === site && node.state === 'cut off');
}

/** What makes a node count as down for its dependents. */
function failuresOfNode(model: Model, node: Node): Failure[] {
  if (isInMaintenance(model, node) || isDown(node)) return [node];
  if (isHost(node)) return [];
  return model.checks.filter((check) => check.node === node && check.affectsDiscovery && isCritical(check));
}

function failuresOfDependency(model: Model, { node, service, check }: Dependency): Failure[] {
  if (check !== undefined) return isCritical(check) ? [check] : failuresOfNode(model, check.node);
  if (service === undefined) return failuresOfNode(model, node!);
  const failures = model.instances
    .filter((each) => each.service === service && (node ?? each.node) === each.node)
    // A host that was shut down without maintenance holds back nothing.
    .filter((each) => each.node.state !== 'stopped' || isInMaintenance(model, each.node))
    .map((each): Failure[] => {
      const ofNode = failuresOfNode(model, each.node);
      if (ofNode.length > 0) return ofNode;
      if (each.inMaintenance) return [each];
      return blockersOf(model, each).filter((blocker) => isCheck(blocker) && blocker.instance === each);
    });
  return failures.some(({ length }) => length === 0) ? [] : failures.flat();
}

function failedParents(model: Model, failure: Failure): Failure[] {
  const node = isNode(failure) ? failure : failure.node;
  const hosts = hostsOf(model, node);
  const dependsOn =
    hosts[0]?.dependsOn.filter((parent) => hosts.every((host) => host.dependsOn.includes(parent))) ??
    node.dependsOn;
  const parents = dependsOn.flatMap((parent) => failuresOfNode(model, parent));
  if (node.state === 'cut off') parents.push(node.site!);
  // The item of a Node stands for its host only if the host's maintenance does not hold that item back.
  if (isNode(failure) && !isInMaintenance(model, node))
    return [...parents, ...model.checks.filter((item) => item.item?.host === node && isReportedFirst(item))];
  if (!isCheck(failure)) return parents;
  const { status, item } = failure;
  if (status === 'stale' && node.agents.every(({ state }) => state === 'cut off'))
    parents.push(...node.agents.map(({ site }) => site!));
  if (isHost(node)) parents.push(...failuresOfNode(model, node));
  parents.push(...failure.dependsOn.flatMap((each) => failuresOfDependency(model, each)));
  if (status === 'late') parents.push(...node.agents.flatMap((agent) => failuresOfNode(model, agent)));
  if (status === 'stale') {
    parents.push(...node.agents.filter(({ kind, site }) => kind === 'remote' && site === undefined));
    if (node.agents.every((agent) => failuresOfNode(model, agent).length > 0)) parents.push(...node.agents);
    const named = (check: Check) =>
      failure.dependsOn.some((each) => each.check === check) ||
      (check.affectsDiscovery &&
        [...dependsOn, ...failure.dependsOn.map((each) => each.node)].includes(check.node));
    parents.push(...model.checks.filter((check) => check.status === 'stale' && named(check)));
  }
  if (item !== undefined) {
    const { host, nodeItem = failure } = item;
    const isMissing = host.state === 'stopped' && !isReportedFirst(nodeItem);
    const hasOutlivedAgent =
      isCritical(nodeItem) && nodeItem.changedAtMs - problemSinceMs(host) > 30 * 60_000;
    if (isInMaintenance(model, host) || ((isMissing || isDown(host)) && !hasOutlivedAgent))
      parents.push(host);
    if (nodeItem !== failure && isCritical(nodeItem)) parents.push(nodeItem);
  }
  return parents;
}

function problemSinceMs({ state, changedAtMs }: Node): number {
  return changedAtMs + (state === 'stopped' ? missingAfterMs : 0);
}

/** Whether the item of a Node was critical before its host, which was shut down, became a problem. */
function isReportedFirst(check: Check): boolean {
  const { host, nodeItem } = check.item!;
  return (
    nodeItem === undefined &&
    host.state === 'stopped' &&
    isCritical(check) &&
    check.changedAtMs < problemSinceMs(host)
  );
}

/** The failed parents, near or far, that have no failed parent. */
function rootsOf(model: Model, failure: Failure): Failure[] {
  const found = new Set([failure]);
  for (const each of found) for (const parent of failedParents(model, each)) found.add(parent);
  const roots = [...found].filter((each) => each !== failure && failedParents(model, each).length === 0);
  if (roots.length > 0) return roots;
  // A site stands for what belongs to it, even if the site is part of a cycle.
  const site = siteOf(model, isNode(failure) ? failure : failure.node);
  return failedParents(model, failure).filter((each) => each === site && each !== failure);
}

/** What routes and silences compare. A whole service has one entry for each instance. */
function valuesOf(model: Model, problem: Problem): Values[] {
  const all = { severity: 'critical', datacenter: 'dc1' };
  if (isService(problem))
    return problem.instances.map(({ node, service, tag, team }) => ({
      ...all,
      kind: 'service',
      site: node.site?.name,
      service,
      tag,
      team,
    }));
  const node = isNode(problem) ? problem : problem.node;
  const ofNode = { ...all, node: node.name, site: siteOf(model, node)?.name, rack: node.rack };
  if (isNode(problem)) return [{ ...ofNode, kind: 'node' }];
  const { id, instance, team } = problem;
  return [{ ...ofNode, kind: 'check', check: id, service: instance?.service, tag: instance?.tag, team }];
}

function fits(pattern: string, value = ''): boolean {
  if (pattern.startsWith('!')) return !fits(pattern.slice(1), value);
  return value !== '' && new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(value);
}

export function selects(model: Model, match: Match, problem: Problem): boolean {
  const { node } = match;
  // A route that excludes nodes excludes a service that runs only on these nodes.
  if (
    isService(problem) &&
    node?.startsWith('!') &&
    !problem.instances.some((each) => fits(node, each.node.name))
  )
    return false;
  return valuesOf(model, problem).some((values) =>
    Object.entries(match).every(([key, pattern]) => fits(pattern, values[key as Key])),
  );
}

/** Whether a person has silenced the failure, paused it, or put it into maintenance. */
function isPlanned(model: Model, failure: Failure): boolean {
  if (!isNode(failure) && !isCheck(failure)) return true;
  const node = isNode(failure) ? failure : failure.node;
  if (node.maintenance !== 'none' || isInMaintenance(model, node)) return true;
  if (isCheck(failure) && failure.instance?.inMaintenance) return true;
  const values = valuesOf(model, failure)[0]!;
  for (const { key, name } of model.silences.values())
    if (values[key] === name || (key === 'node' && values.site === name)) return true;
  return node.kind === 'site' && isDown(node) && hostsOf(model, node).every((host) => isPlanned(model, host));
}

/**
 * Returns why it is wrong that a receiver, which a route selects for the problem, knows only of the problems
 * in `known`. Returns null if that is right.
 */
export function faultOf(model: Model, problem: Problem, known: ReadonlySet<string>): string | null {
  if (known.has(nameOf(problem))) return null;
  const silences = [...model.silences.values()];
  if (isService(problem) && silences.some(({ key, name }) => key === 'service' && name === problem.name))
    return null;
  const failures = isService(problem) ? causesOf(model, problem) : [problem];
  const roots = failures.flatMap((each) => rootsOf(model, each));
  const isHandled = (each: Failure) =>
    known.has(nameOf(each)) || ('isAcknowledged' in each && each.isAcknowledged);
  if ([...failures, ...roots].some(isHandled)) return null;
  // For a whole service, a service that is down because of its root stands for that root.
  const isRootOf = (each: Instance) => blockersOf(model, each).some((blocker) => roots.includes(blocker));
  if (isService(problem) && model.instances.some((each) => known.has(`/${each.service}`) && isRootOf(each)))
    return null;
  // One root in maintenance is no excuse while another root could be notified.
  const isExcused = (each: Failure) => {
    const own = rootsOf(model, each);
    return isPlanned(model, each) || (own.length > 0 && own.every((root) => isPlanned(model, root)));
  };
  if (failures.every(isExcused)) return null;
  const names = [...new Set([...failures, ...roots])]
    .filter((each) => each !== problem)
    .map((each) => nameOf(each) + (isPlanned(model, each) ? ' (planned)' : ''));
  return `was told neither of ${nameOf(problem)} nor of its causes and roots [${names.join(', ')}]`;
}
