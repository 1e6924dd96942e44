/**
 * Writes the Raft commands with which agents, operators and the leader change hosts, sites, targets, cron
 * jobs and Kubernetes Nodes. No command takes time. A notification core sees the changes with its next pass.
 */
import assert from 'node:assert/strict';
import { runAtOnce } from '../../../proto/runtime/slices/scheduler.ts';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import { type Dependency, withLabels } from '../../../proto/schema/check-labels.ts';
import { nodeMaintenance, serviceMaintenancePrefix } from '../../../proto/schema/constants.ts';
import type { AgentIdentity, JournalRecord } from '../../../proto/schema/journal.ts';
import { itemDependencies, nodeNameKey, nodeUidKey } from '../../../proto/schema/kubernetes-nodes.ts';
import { commandOf, planApply } from '../../../server/leader/applied/plan.ts';
import { versionOf } from '../../../server/state/fsm/applied/cron-commands.ts';
import type { CommandBody } from '../../../server/state/fsm/command.ts';
import { applicant, joinTokenOf, tokenFields } from '../api/enrollment/fixtures.ts';
import { checkOf, type FsmHarness, identityOf, serviceOf } from '../fsm-harness.ts';
import { type Definitions, sourcesOf } from '../leader/applied/sources.ts';

type Unnumbered<T> = T extends unknown ? Omit<T, 'revision' | 'observedAtWallMs'> : never;
export type HostRecord = Unnumbered<JournalRecord>;
type Texts = Readonly<Record<string, string>>;
type Status = OwnCheck['status'];

/** Keys of a check, as in a configuration file. */
export interface CheckKeys {
  readonly depends_on?: ReadonlyArray<Partial<Dependency>>;
  readonly labels?: Texts;
  readonly affects_discovery?: boolean;
}

export interface HostOptions {
  readonly meta?: Texts;
  /** The advertised address. By default, all hosts have the same. */
  readonly address?: string;
  /** Makes the host a remote host. With '', it has no site. */
  readonly site?: string;
  /** Whether the host runs the Kubernetes Node of the same name. */
  readonly isNode?: boolean;
  /** `remote.sleeps` of a remote host, and `missing_after` of another host; null is `never`. */
  readonly sleeps?: boolean;
  readonly missingAfterMs?: number | null;
}

const day = 86_400_000;

export class Fleet {
  readonly #harness: FsmHarness;
  readonly #identities = new Map<string, AgentIdentity>();

  constructor(harness: FsmHarness) {
    this.#harness = harness;
  }

  /** Starts the agent of a new host. */
  addHost(
    node: string,
    { meta = {}, address, site, isNode = false, sleeps = false, missingAfterMs }: HostOptions = {},
  ): void {
    this.#identities.set(node, {
      ...identityOf(node),
      ...(address && { address }),
      meta: { ...meta, ...(isNode && { [nodeNameKey]: node, [nodeUidKey]: uidOf(node) }) },
      ...(site !== undefined && { settings: { remote: { failedAfterMs: 60_000, sleeps } } }),
      ...(missingAfterMs !== undefined && { settings: { missingAfterMs } }),
    });
    if (site !== undefined) this.#enroll(node, site);
    this.start(node);
  }

  /** A host that was shut down returns without its services and checks. */
  start(node: string): void {
    this.#write({ kind: 'node.alive', identity: this.#identityOf(node), incarnation: 1 });
  }

  /** The host fails alone, even if it has a site. */
  fail(node: string): void {
    this.#write({ kind: 'node.failed', ...this.#failureOf(node) });
  }

  shutDown(node: string): void {
    const { life } = this.#failureOf(node);
    this.#write({ kind: 'node.left', node, life, cause: 'leave' });
  }

  /** All running hosts of the site fail together. */
  failSite(site: string): void {
    const hosts = this.#hostsOf(site, 'alive').map((node) => this.#failureOf(node));
    this.#write({ kind: 'link.failed', link: 'site', hosts });
  }

  /** The hosts that have failed with the site return, and the problem of the site ends. */
  recoverSite(site: string): void {
    for (const node of this.#hostsOf(site, 'failed'))
      if (this.#state.catalog.node(node)!.failedWith !== undefined) this.start(node);
    this.#write({ kind: 'site.resolved', site });
  }

  record(node: string, record: HostRecord): void {
    const revision = (this.#state.catalog.node(node)?.revision ?? 0) + 1;
    const records = [{ ...record, revision, observedAtWallMs: this.#harness.wallMs }];
    this.#write({ kind: 'journal', identity: this.#identityOf(node), journalId: node, records });
  }

  /** Registers a service instance, whose id is the name of the service. */
  addService(node: string, name: string, fields: Partial<OwnService> = {}): void {
    this.record(node, { kind: 'service.put', service: serviceOf(name, fields) });
  }

  /** Registers a check of a host or of its instance of `service`, or changes that check. */
  setCheck(node: string, id: string, status: Status, keys: CheckKeys & { service?: string } = {}): void {
    const { depends_on, labels, affects_discovery, service = '' } = keys;
    const definition = withLabels({
      ...(depends_on && {
        dependsOn: depends_on.map((each) => ({ node: '', service: '', check: '', ...each })),
      }),
      ...(labels && { labels }),
      affectsDiscovery: affects_discovery ?? true,
    });
    this.record(node, { kind: 'check.put', check: checkOf(id, { status, serviceId: service, definition }) });
  }

  /**
   * Reports an item of the check `kubernetes` on the host `node`, such as `node/worker-1` or
   * `deployment/shop/cart`. `failedNodes` are the Nodes that the item blames. An item that passes is removed.
   */
  setItem(
    node: string,
    name: string,
    status: Status,
    failedNodes: readonly string[] = [],
    labels: Texts = {},
  ): void {
    const id = `kubernetes:${name}`;
    if (status === 'passing' && this.#state.catalog.check(node, id) === undefined) return;
    const item = { name, failedNodes: failedNodes.map((each) => ({ name: each, uid: uidOf(each) })) };
    const dependsOn = itemDependencies({ id: 'kubernetes' }, item);
    const definition = withLabels({
      itemOf: 'kubernetes',
      affectsDiscovery: false,
      startPeriodMs: 0,
      dependsOn,
      labels,
    });
    this.record(node, { kind: 'check.put', check: checkOf(id, { status, type: 'kubernetes', definition }) });
    if (status === 'passing') this.record(node, { kind: 'check.remove', check: id });
  }

  /** Applies a target with the check `port`, which `agents` run. The check passes. */
  addTarget(name: string, agents: readonly string[], keys: CheckKeys = {}, meta: Texts = {}): void {
    const checks = [{ id: 'port', tcp: 'example.com:443', interval: '10s', ...keys }];
    this.#apply({ targets: [{ name, meta, checks }] });
    this.#write({ kind: 'targets.assign', moves: [[name, [...agents]]] });
    this.setTarget(name, 'passing');
  }

  setTarget(
    target: string,
    status: Status | 'stale',
    output = '',
    hasAnswered?: boolean,
    check = 'port',
  ): void {
    const { revision } = this.#state.applied.targets.get(target)!;
    const updates = [{ target, revision, check, status, output, hasAnswered, evidence: null }];
    this.#write({ kind: 'targets.results', updates });
  }

  /** Applies a cron job, whose check is `run`. The job reports a success, through `remoteHost` if given. */
  addJob(
    name: string,
    keys: Omit<CheckKeys, 'affects_discovery'> & { meta?: Texts } = {},
    remoteHost?: string,
  ): void {
    this.#apply({ cron_jobs: [{ name, every: '24h', ...keys }] });
    this.report(name, 'passing', remoteHost);
  }

  /** The cron job reports the end of a run. */
  report(job: string, status: 'passing' | 'critical', remoteHost?: string): void {
    const { cronRuns, applied, index } = this.#state;
    const { wallMs } = this.#harness;
    const ping = {
      ...{ secret: cronRuns.get(job)!.secret, sender: 'job', sequence: index, runId: '', status, output: '' },
      ...{ atWallMs: wallMs, isDelayed: false, expectedWallMs: wallMs + day },
      revision: applied.cron_jobs.get(job)!.revision,
    };
    this.#write(
      remoteHost === undefined
        ? { kind: 'cron.ping', ...ping }
        : { kind: 'cron.remotePing', host: remoteHost, ping },
    );
  }

  /** The cron job misses its deadline, unless it is paused. */
  miss(name: string): void {
    const seen = versionOf(this.#state.cronRuns.get(name)!);
    const jobs = [{ name, seen, output: 'The job is late.', lateUntilWallMs: this.#harness.wallMs }];
    this.#write({ kind: 'cron.deadlines', jobs });
  }

  /** Starts or ends the maintenance of a host, or of its instance of `service`. */
  setMaintenance(node: string, enable: boolean, service = '', notes = 'upgrade'): void {
    const id = service === '' ? nodeMaintenance : serviceMaintenancePrefix + service;
    const check = checkOf(id, {
      status: 'critical',
      type: 'maintenance',
      serviceId: service,
      notes,
    });
    this.record(node, enable ? { kind: 'check.put', check } : { kind: 'check.remove', check: id });
  }

  /**
   * Starts or ends the maintenance of a site, target or cron job. Without `durationMs`, this pauses a target
   * or cron job.
   */
  setAppliedMaintenance(node: string, enable: boolean, durationMs?: number): void {
    this.#write({
      kind: 'fleet.maintenance',
      node,
      enable,
      reason: 'upgrade',
      ...(durationMs && { durationMs }),
    });
  }

  /** Pauses or resumes a target or cron job as the web page does. */
  setPaused(node: string, enable: boolean): void {
    this.#write({ kind: 'fleet.pause', node, enable, reason: 'paused' });
  }

  get #state() {
    return this.#harness.fsm.state;
  }

  /** Stores and removes definitions as `rollcall apply` does. */
  applyFiles(definitions: Definitions, prune = false): void {
    const plan = runAtOnce(planApply(this.#state, sourcesOf(definitions), prune));
    this.#write({ kind: 'definitions.store', ...commandOf(plan, { by: 'ann', token: '' }, 'dc1') });
  }

  /** As the web page does, because the page pauses only its own definitions. */
  #apply(definitions: Definitions): void {
    const plan = runAtOnce(planApply(this.#state, sourcesOf(definitions), false));
    const { after: _, ...body } = commandOf(plan, { by: 'ann', token: '' }, 'dc1');
    const author = { by: 'ann', marks: [] };
    this.#write({ kind: 'fleet.edit', ...body, name: body.put[0]!.name, revision: 0, author });
  }

  #enroll(node: string, site: string): void {
    const secret = `join-${node}`;
    const token = {
      ...joinTokenOf(secret, { services: ['*'], ...(site !== '' && { site }) }),
      role: 'remote',
    } as const;
    this.#write({ kind: 'joinToken.create', token });
    const { host, joinSecretHash } = applicant(node, secret);
    const enrolling = { host: { ...host, role: 'remote' as const }, joinSecretHash, ...tokenFields() };
    this.#write({ kind: 'enrollment.enroll', ...enrolling });
  }

  #hostsOf(site: string, state: string): string[] {
    return [...this.#state.catalog.nodes()]
      .filter((row) => row.remote?.site === site && row.state === state)
      .map(({ name }) => name);
  }

  #identityOf(node: string): AgentIdentity {
    return this.#identities.get(node) ?? identityOf(node);
  }

  #failureOf(node: string) {
    return { node, life: this.#state.catalog.node(node)!.life, evidence: null };
  }

  /** Throws if the state machine rejects the command. */
  #write(body: CommandBody): void {
    this.#harness.clusterMs -= 1_000;
    this.#harness.wallMs -= 1_000;
    const result = this.#harness.commit(body);
    assert.equal(result.error, null, `${body.kind} was rejected`);
  }
}

function uidOf(node: string): string {
  return `uid-${node}`;
}
