/**
 * A valid request for each Raft command that a caller can cause. Few names are used, so that requests meet
 * each other's rows.
 */

import { hashSecret } from '../../../proto/acl/secret.ts';
import { decode } from '../../../proto/encoding/codec.ts';
import type { State } from '../../../server/state/fsm/state.ts';
import { declaredBy } from '../../proto/failures.ts';
import { oidcOf, signerOf } from '../../server/api/acl/fixtures.ts';
import { applicant } from '../../server/api/enrollment/fixtures.ts';
import { forwarded } from '../../server/api/rpc/forwarded.ts';
import type { SeededRandom } from '../../sim/machine/random.ts';

export interface World {
  readonly random: SeededRandom;
  readonly state: Readonly<State>;
  readonly wallMs: number;
  /** The pieces of the newest snapshot for operators. */
  readonly pieces: readonly Uint8Array[];
}

/** `to` is an RPC method, or the method and path of an HTTP request. */
export interface Request {
  readonly to: string;
  readonly body: object;
}

type Generator = (world: World) => Request;

/** Commands that only the leader's own tasks propose. They run during the sequences too. */
export const leaderCommands = [
  ...['node.failed', 'node.absence', 'node.evidence', 'node.alive', 'events.trim', 'events.skip'],
  ...[
    'leader.elected',
    'level.supported',
    'indexes.skip',
    'level.raise',
    'clock.step',
    'availability.gap',
    'responseTimes.add',
    'enrollment.init',
    'enrollment.admit',
    'notify.store',
    'notify.linkKey',
    'cluster.timezone',
    'zones.follow',
    'receivers.choices',
    'restart.expire',
    'pruned.expire',
    'events.lose',
  ],
  ...['outage.begin', 'outage.end', 'warning.begin', 'warning.end', 'warning.sent', 'session.expire'],
  ...['node.rateWarning', 'problems.expire', 'targets.assign', 'cron.deadlines'],
  ...['targets.started', 'targets.results'],
  'cursor.waits',
  'site.closed',
  'maintenance.setPlanned',
  ...['node.silent', 'link.failed', 'link.recovered', 'node.failedAlone', 'site.resolved', 'cron.remotePing'],
  ...['maintenance.expire', 'maintenance.beginTurn', 'maintenance.endTurn'],
  'node.forget',
];

export const agents = ['web-1', 'web-2'];
export const managementSecret = '11111111-1111-4111-8111-111111111111';
const signer = signerOf();
const jwt = await signer.sign({ sub: 'shop', exp: 2 ** 32 });

const request = (to: string, body: object): Request => ({ to, body });
const agent = ({ random }: World) => random.pick(agents);
const anyNode = ({ random }: World) => random.pick([...agents, 'ext-1', 'ext-2', 'router', 'backup']);
const site = ({ random }: World) => random.pick(['lisbon', 'lisbon', 'porto', 'ext-1', 'new-1', undefined]);
const status = ({ random }: World) => random.pick(['passing', 'warning', 'critical', 'critical']);
const checkId = ({ random }: World) => random.pick(['door', 'disk']);
const uuid = ({ random }: World) => `22222222-2222-4222-8222-22222222222${random.int(0, 3)}`;
const keyOf = ({ random }: World, map: ReadonlyMap<string, unknown>) =>
  random.pick([...map.keys()]) ?? 'none';
const labels = ({ random }: World) => ({ team: random.pick(['shop', 'ops']), tier: 'web' });
const definition = (w: World) => ({ Labels: labels(w), DependsOn: [{ Node: anyNode(w) }], StartPeriodMs: 0 });
const serviceId = ({ random }: World) => random.pick(['shop', 'db']);

const service = (id: string) => ({
  ...{ id, name: id, tags: ['blue'], address: '192.0.2.2', port: 80, meta: { version: '1' } },
  taggedAddresses: { lan: { address: '192.0.2.2', port: 80 } },
  ...{ weights: { passing: 1, warning: 1 }, enableTagOverride: false, kind: '', minPassing: 1 },
});
const check = (w: World, owner: string) => ({
  ...{ id: checkId(w), name: 'Check', notes: '', status: status(w), output: 'output', serviceId: owner },
  ...{ type: 'tcp', definition: definition(w) },
});
const identity = (node: string) => ({
  ...{ node, nodeId: `id-${node}`, address: '192.0.2.1', datacenter: 'dc1' },
  ...{ taggedAddresses: { lan: '192.0.2.1' }, meta: { zone: 'a' }, settings: { missingAfterMs: 5_000 } },
});

function journal(w: World): Request {
  const node = agent(w);
  const id = serviceId(w);
  const drafts = [
    { kind: 'service.put', service: service(id) },
    { kind: 'check.put', check: check(w, w.random.pick(['', id])) },
    {
      kind: 'check.status',
      check: checkId(w),
      status: status(w),
      output: '',
      cause: 'check',
      sinceRestartMs: 5,
    },
    { kind: 'check.remove', check: checkId(w) },
    { kind: 'service.remove', service: id },
    { kind: 'lost', count: 1, sinceWallMs: w.wallMs },
    { kind: 'event', event: 'agent.stalled', output: '', evidence: { StallMs: 1 } },
  ].filter((_, at) => w.random.chance(at < 3 ? 0.6 : 0.15));
  const last = w.state.catalog.node(node)?.revision ?? 0;
  const records = drafts.map((draft, at) => ({
    ...draft,
    revision: last + at + 1,
    observedAtWallMs: w.wallMs,
    ageMs: 0,
  }));
  return request('journal.deliver', { identity: identity(node), journalId: 'j', records });
}

/** The leader writes `node.failed`, `node.evidence` and `node.absence` from these reports. */
function observe(w: World): Request {
  const [node, observer] = w.random.shuffle(agents);
  if (w.random.chance(0.3)) {
    const gap = {
      ...{ fromAgoMs: 30_000, untilAgoMs: 0, ranForMs: 0, state: w.random.pick(['failed', 'left']) },
      ...{
        reason: 'agent_killed',
        kill: { signal: 'SIGKILL', outOfMemory: false },
        isStartKnown: true,
        hasBooted: false,
      },
    };
    return request('liveness.reportGaps', { node, nodeId: `id-${node}`, gaps: [gap] });
  }
  const observation = {
    ...{
      node,
      nodeId: `id-${node}`,
      observer,
      incarnation: 1,
      state: w.random.pick(['failed', 'failed', 'left']),
    },
    fromAgoMs: w.random.pick([0, 30_000]),
    evidence: declaredBy(observer!, { Witnesses: ['s1'] }),
  };
  return request('liveness.observe', { observations: [observation] });
}

const catalogWrite = (w: World, body: object) =>
  request('catalog.write', {
    body: { ...body },
    idempotencyKey: w.random.chance(0.1) ? { client: 'http', key: uuid(w) } : null,
  });
const exit = (kind: string) => (w: World) => {
  const node = agent(w);
  const life = w.state.catalog.node(node)?.life ?? 0;
  return catalogWrite(w, {
    kind,
    node,
    life,
    cause: w.random.pick(['leave', 'operator']),
    observedWallMs: w.wallMs,
  });
};

function register(w: World): Request {
  const [name, id] = [anyNode(w), serviceId(w)];
  const node = {
    name,
    id: '',
    address: '192.0.2.3',
    datacenter: 'dc1',
    taggedAddresses: null,
    meta: { zone: 'b' },
    skipUpdate: false,
  };
  const checks = [{ ...check(w, id), node: name, serviceName: '', serviceTags: [] }];
  return catalogWrite(w, { kind: 'catalog.register', node, service: service(id), checks });
}

const httpRegister = (w: World) =>
  request('PUT /v1/catalog/register', {
    ...{ Node: anyNode(w), Address: '192.0.2.3' },
    ...(w.random.chance(0.3) && {
      NodeMeta: { zone: 'b' },
      Service: { Service: serviceId(w), Tags: ['blue'], Port: 80 },
    }),
    Check: { CheckID: checkId(w), Status: status(w), Definition: definition(w) },
  });

const silence = (w: World) => ({
  ...{
    id: uuid(w),
    by: 'ada',
    reason: 'work',
    startWallMs: w.random.pick([null, w.wallMs]),
    durationMs: 600_000,
  },
  match: {
    node: '',
    service: '',
    check: '',
    tag: '',
    labels: w.random.pick([{ team: 'sh*' }, { tier: '*b' }]),
  },
  recurring: w.random.chance(0.1)
    ? { cron: '*/5 * * * *', timezone: 'UTC', endWallMs: w.wallMs + 1e7 }
    : null,
});

function apply(w: World): Request {
  const tcp = { name: 'port', tcp: '192.0.2.9:22', interval: '10s', notes: 'notes', labels: labels(w) };
  const target = {
    name: 'router',
    address: '192.0.2.9',
    meta: { zone: 'a' },
    from: { spread: 'zone' },
    checks: [tcp],
  };
  const definitions = [
    { kind: 'fleet_checks', source: { ...tcp, select: { meta: { zone: 'a' } } } },
    { kind: 'targets', source: target },
    { kind: 'cron_jobs', source: { name: 'backup', every: '1m', grace: '1m', labels: labels(w) } },
  ].filter(() => w.random.chance(0.7));
  const notify = {
    receivers: [{ name: 'ops', type: 'webhook', url: 'https://example.com/hook', body: { a: 'b' } }],
    routes: [{ receiver: 'ops', match: { node: 'router', labels: labels(w) }, hours: '09:00-17:00' }],
    heartbeat: { url: 'https://example.com/ping' },
  };
  return request('fleet.put', {
    definitions,
    ...(w.random.chance(0.3) && { notify }),
    prune: w.random.chance(0.2),
    dryRun: false,
    by: 'ada',
  });
}

function targetReport(w: World): Request {
  const node = agent(w);
  const revision = w.state.applied.targets.get('router')?.revision ?? 0;
  const results = [
    { target: 'router', check: 'port', revision, status: status(w), isConfirmed: true, output: '' },
  ];
  return request('targets.report', {
    node,
    nodeId: `id-${node}`,
    runId: 's',
    sequence: 1,
    isComplete: true,
    results,
    times: { first: 0, runs: [['router', 'port', 500, 12.5]] },
  });
}

const siteLease = (fields: object) =>
  request('site.lease', { node: 'till', nodeId: 'id-till', check: 'pods', ...fields });

/** Gives a remote host the lease of a check of its site. Random requests would rarely take all these steps. */
export const siteSetup: readonly Request[] = [
  request('joinToken.createLimited', {
    role: 'remote',
    secretHash: hashSecret('lisbon'),
    description: '',
    usesMax: null,
    ttlMs: 3_600_000,
    site: 'lisbon',
  }),
  request('enrollment.enroll', { ...applicant('till', 'lisbon', 'remote'), clusterId: '' }),
  request('journal.compare', {
    identity: identity('till'),
    journalId: 'j',
    revision: 0,
    services: [],
    checks: [],
  }),
  siteLease({ isRunning: false }),
];

function siteReport(w: World): Request {
  const row = (id: string) => ({ ...check(w, ''), id });
  const report = {
    check: row('pods'),
    items: ['pods:node/till', 'pods:deployment/shop/web'].filter(() => w.random.chance(0.6)).map(row),
    outcome: w.random.pick(['worked', 'worked', 'worked', 'undecided', 'failed']),
    memory: '[]',
  };
  return siteLease({ isRunning: w.random.chance(0.8), report });
}

const acl = (kind: string, fields: object) => request('acl.write', { command: { kind, ...fields } });
const rights = () => ({
  policies: [],
  serviceIdentities: [{ name: 'shop', datacenters: [] }],
  nodeIdentities: [],
});
const token = (accessorId: string) => ({
  ...{ accessorId, secretHash: hashSecret(accessorId), description: '', local: false, expiresInMs: 60_000 },
  ...rights(),
});
const restore = (step: string, fields: (w: World) => object) => (w: World) =>
  request('snapshot.restore', {
    step,
    id: w.state.pendingRestore?.id ?? `restore ${w.state.index}`,
    ...fields(w),
  });

/** By the command that the requests cause. */
export const generators: Readonly<Record<string, readonly Generator[]>> = {
  journal: [journal, journal, journal, journal, observe, observe, targetReport],
  sync: [
    (w) => {
      const node = agent(w);
      const revision = w.state.catalog.node(node)?.revision ?? 0;
      const rows = { services: [service('shop')], checks: [check(w, 'shop')] };
      return request('journal.compare', { identity: identity(node), journalId: 'j', revision, ...rows });
    },
  ],
  'catalog.register': [register, register, register, httpRegister, httpRegister, httpRegister],
  'catalog.deregister': [
    (w) =>
      catalogWrite(w, { kind: 'catalog.deregister', node: anyNode(w), serviceId: '', checkId: checkId(w) }),
    (w) =>
      request('PUT /v1/catalog/deregister', { Node: anyNode(w), ServiceID: w.random.pick(['', 'shop']) }),
  ],
  'node.left': [exit('node.left')],
  'node.reap': [exit('node.reap')],
  'node.retire': [
    (w) => request('node.retire', { node: anyNode(w), evenIfAlive: w.random.chance(0.5) }),
    (w) => request('node.leaving', identity(agent(w))),
  ],
  'restart.begin': [(w) => request('liveness.restart', identity(agent(w)))],
  'site.checks': [siteReport, siteReport],
  'service.retire': [(w) => request('service.retire', { name: w.random.pick(['', 'shop']) })],
  'cursor.put': [(w) => request('cursor.acknowledge', { name: checkId(w), offset: w.state.events.last })],
  'cursor.configure': [(w) => request('cursor.configure', { name: checkId(w), warnAfterMs: 1_000 })],
  'cursor.remove': [(w) => request('cursor.remove', { name: checkId(w) })],
  'server.ban': [(w) => request('server.remove', { id: keyOf(w, w.state.servers), address: '' })],
  'autopilot.configure': [
    () =>
      request('PUT /v1/operator/autopilot/configuration', {
        LastContactThreshold: '1s',
        MaxTrailingLogs: 250,
        ServerStabilizationTime: '10s',
      }),
  ],
  'acl.token.put': [(w) => acl('acl.token.put', { token: token(uuid(w)), create: w.random.chance(0.7) })],
  'acl.token.delete': [(w) => acl('acl.token.delete', { accessorId: uuid(w) })],
  'acl.policy.put': [
    (w) => {
      const parsedRules = [{ resource: 'node', name: '', isPrefix: true, access: 'read' }];
      const policy = {
        id: uuid(w),
        name: checkId(w),
        description: '',
        rules: '',
        parsedRules,
        datacenters: [],
      };
      return acl('acl.policy.put', { policy, create: w.random.chance(0.7) });
    },
  ],
  'acl.policy.delete': [(w) => acl('acl.policy.delete', { id: uuid(w) })],
  'acl.role.put': [
    (w) =>
      acl('acl.role.put', {
        role: { id: uuid(w), name: checkId(w), description: '', ...rights() },
        create: true,
      }),
  ],
  'acl.role.delete': [(w) => acl('acl.role.delete', { id: uuid(w) })],
  'acl.authMethod.put': [
    () => {
      const config = {
        JWTValidationPubKeys: [signer.pem],
        JWTSupportedAlgs: ['ES256'],
        ClaimMappings: { sub: 'name' },
      };
      const method = {
        name: 'ci',
        displayName: '',
        description: '',
        maxTokenTtlMs: 60_000,
        tokenLocality: '',
        config,
      };
      return acl('acl.authMethod.put', { method });
    },
  ],
  'acl.authMethod.delete': [
    (w) => acl('acl.authMethod.delete', { name: w.random.pick(['ci', 'old', 'older']) }),
  ],
  'acl.bindingRule.put': [
    (w) => {
      const rule = {
        id: uuid(w),
        description: '',
        authMethod: 'ci',
        selector: '',
        bindType: 'service',
        bindName: 'shop',
      };
      return acl('acl.bindingRule.put', { rule, create: true });
    },
  ],
  'acl.bindingRule.delete': [(w) => acl('acl.bindingRule.delete', { id: uuid(w) })],
  'acl.sso.put': [
    (w) =>
      request('sso.put', {
        oidc: oidcOf(),
        rules: [{ id: uuid(w), description: '', selector: '', bindName: 'on-call' }],
      }),
  ],
  'acl.login': [() => request('acl.login', { authMethod: 'ci', jwt, description: '' })],
  'acl.bootstrap': [
    (w) =>
      request('acl.bootstrap', { token: { ...token(uuid(w)), secretHash: hashSecret(managementSecret) } }),
  ],
  'enrollment.revokeName': [
    (w) =>
      request('node.retire', {
        node: w.random.chance(0.5) ? anyNode(w) : uuid(w),
        evenIfAlive: true,
        evenIfUnknown: true,
      }),
  ],
  'enrollment.readmit': [
    (w) =>
      request('enrollment.readmit', {
        host: applicant(`new-${w.random.int(0, 7)}`, 'join', 'client', uuid(w)).host,
      }),
  ],
  'enrollment.enroll': [
    (w) => {
      const { host } = applicant(`new-${w.random.int(0, 5)}`, 'join', 'remote');
      const token = w.random.pick([...w.state.joinTokens.values()].filter(({ role }) => role === 'remote'));
      return request('enrollment.enroll', { host, joinSecretHash: token?.secretHash, clusterId: '' });
    },
    (w) =>
      request('enrollment.enroll', {
        ...applicant(`new-${w.random.int(0, 3)}`, 'join', 'client', uuid(w)),
        clusterId: '',
      }),
  ],
  'enrollment.readmitRemote': [
    (w) =>
      request('enrollment.readmitRemote', {
        host: applicant(`new-${w.random.int(0, 5)}`, 'join', 'remote').host,
        services: ['web*'],
        site: site(w),
        issuedWallMs: w.wallMs + w.random.int(-1_000, 1_000),
      }),
  ],
  'joinToken.create': [
    (w) =>
      request('joinToken.createLimited', {
        role: 'remote',
        secretHash: hashSecret(`remote ${uuid(w)}`),
        description: '',
        usesMax: null,
        ttlMs: 3_600_000,
        site: site(w),
      }),
    (w) =>
      request('joinToken.createLimited', {
        secretHash: hashSecret(`limited ${uuid(w)}`),
        role: 'client',
        description: '',
        usesMax: null,
        ttlMs: 60_000,
        nodes: ['web*'],
      }),
    (w) =>
      request('joinToken.createLimited', {
        secretHash: hashSecret(uuid(w)),
        role: 'client',
        description: '',
        usesMax: 1,
        ttlMs: 60_000,
      }),
  ],
  'enrollment.services': [
    (w) =>
      request(
        'PUT /v1/enrollment/services/{node}',
        forwarded('service=web*', keyOf(w, w.state.enrolledNodes)),
      ),
  ],
  'joinToken.revoke': [
    (w) => {
      // Hosts enroll with the first join token. If it were revoked at once, no host would ever enroll.
      const tokens = new Map([...w.state.joinTokens].slice(w.random.chance(0.1) ? 0 : 1));
      return request('DELETE /v1/join-tokens/{id}', forwarded('hosts', keyOf(w, tokens)));
    },
  ],
  'silence.putMaintenance': [
    (w) => request('silence.put', { silence: silence(w), isMaintenance: true, announcement: 'work' }),
  ],
  'silence.endMaintenance': [
    (w) =>
      request('silence.remove', {
        id: keyOf(w, new Map([...w.state.silences].filter(([, row]) => row.isMaintenance))),
      }),
  ],
  'silence.put': [
    (w) => request('silence.put', { silence: silence(w) }),
    (w) => request('silence.put', { silence: silence(w) }),
    (w) => request('PUT /v1/silences', { By: 'ada', Reason: 'work', For: '10m', Labels: labels(w) }),
  ],
  'silence.remove': [(w) => request('silence.remove', { id: keyOf(w, w.state.silences) })],
  'notify.acknowledge': [
    (w) =>
      request('notify.acknowledge', {
        incident: '',
        node: anyNode(w),
        check: checkId(w),
        by: 'ada',
        signature: null,
      }),
  ],
  'note.add': [(w) => request('note.add', { text: 'deployed', node: anyNode(w), service: 'web', by: 'ada' })],
  'notify.release': [
    (w) => {
      // Only an acknowledged problem can be released, so acknowledge one first.
      const open = [...w.state.problemIndex.open];
      const known = open.find(({ id }) => w.state.acknowledgements.has(id));
      const target = { incident: (known ?? open[0])?.id ?? 'none', node: '', check: '', by: 'ada' };
      return known
        ? request('notify.release', target)
        : request('notify.acknowledge', { ...target, signature: null });
    },
  ],
  'session.create': [
    (w) =>
      request('PUT /v1/session/create', {
        Node: anyNode(w),
        TTL: '10s',
        LockDelay: '1s',
        NodeChecks: [],
        Checks: [],
      }),
    (w) => {
      const draft = {
        name: '',
        node: anyNode(w),
        lockDelayNs: 1e9,
        behavior: 'delete',
        ttl: '10s',
        ttlMs: 10_000,
      };
      return request('session.create', { ...draft, nodeChecks: [], serviceChecks: [checkId(w)] });
    },
  ],
  'session.destroy': [(w) => request('session.destroy', { id: keyOf(w, w.state.sessions) })],
  'kv.write': [
    (w) => {
      const verb = w.random.pick(['set', 'cas', 'lock', 'unlock', 'delete', 'delete-tree']);
      const operation = {
        verb,
        key: checkId(w),
        value: 'YQ==',
        flags: '0',
        index: 0,
        session: keyOf(w, w.state.sessions),
      };
      return request('kv.write', { operations: [operation] });
    },
    (w) => request('PUT /v1/txn', [{ KV: { Verb: 'set', Key: checkId(w), Value: 'YQ==', Flags: 1 } }]),
  ],
  'fleet.edit': [
    (w) => {
      const name = w.random.pick(['backup', 'report']);
      const row = w.state.applied.cron_jobs.get(name);
      const seen = row === undefined ? null : { name, revision: row.revision };
      if (seen !== null && w.random.chance(0.3)) return request('definition.remove', { seen, by: 'ada' });
      const source = JSON.stringify({ name, every: w.random.pick(['1m', '1h']) });
      return request('definition.put', { kind: 'cron_jobs', source, seen, dryRun: false, by: 'ada' });
    },
  ],
  'notify.settings': [(w) => request('notify.settings', { timezone: w.random.pick(['', 'Europe/Berlin']) })],
  'customerNotice.put': [
    (w) => {
      const row = w.random.pick([undefined, ...w.state.customerNotices.values()]);
      const seen = row === undefined ? null : { id: row.id, revision: row.revision };
      if (seen !== null && w.random.chance(0.3)) return request('customerNotice.remove', { seen, by: 'ada' });
      const notice = { Title: 'Orders fail', Text: '', Start: 'now', End: w.random.pick(['', 'now']) };
      return request('customerNotice.put', { notice, seen, by: 'ada' });
    },
    (w) => {
      const notice = { Kind: w.random.pick(['maintenance', 'information']), Title: 'New address' };
      return request('customerNotice.put', { notice, seen: null, by: 'ada' });
    },
  ],
  'fleet.pause': [
    (w) =>
      request('definition.pause', {
        name: keyOf(w, w.state.cronRuns),
        enable: w.random.chance(0.6),
        by: 'ada',
      }),
  ],
  'definitions.store': [
    (w) => {
      const groups = [{ name: 'Jobs', services: [{ node: keyOf(w, w.state.cronRuns) }] }];
      const Values = w.random.pick<object>([{ title: 'Status' }, { title: null }, { groups }]);
      return request('statusPage.edit', { edit: JSON.stringify({ Values }), by: 'ada' });
    },
    (w) =>
      request('fleet.put', {
        definitions: [{ kind: 'cron_jobs', source: { name: 'backup', every: '1m', labels: labels(w) } }],
        isForPage: true,
        prune: false,
        dryRun: false,
        by: 'ada',
      }),
    (w) => {
      const name = w.random.pick(['chat', 'pager']);
      const row = w.state.pageReceivers.get(name);
      const seen = row === undefined ? null : { name, revision: row.revision };
      if (seen !== null && w.random.chance(0.3)) return request('receiver.remove', { seen, by: 'ada' });
      const source = JSON.stringify({ name, type: 'slack', url: 'https://example.com/hook' });
      return request('receiver.put', { source, seen, dryRun: false, by: 'ada' });
    },
    (w) =>
      request('fleet.remove', {
        kind: 'cron_jobs',
        names: [keyOf(w, w.state.cronRuns)],
        dryRun: false,
        by: 'ada',
      }),
    apply,
    apply,
    (w) =>
      request('fleet.put', {
        definitions: [],
        statusPage: JSON.stringify({ title: `Status ${w.state.index}` }),
        prune: false,
        dryRun: false,
        by: 'ada',
      }),
  ],
  'fleet.maintenance': [
    (w) =>
      request('agent.maintenance', {
        node: w.random.pick(['router', 'backup']),
        service: '',
        enable: w.random.chance(0.5),
        ...(w.state.index % 2 === 0 && { durationMs: 60_000 }),
        reason: 'work',
      }),
  ],
  'cron.ping': [
    (w) =>
      request('cron.ping', {
        secret: keyOf(w, w.state.cronSecrets),
        signal: w.random.pick(['start', 'success', 1]),
        body: '',
        runId: w.random.pick(['', 'a', 'b']),
        isPost: true,
        sender: w.random.pick(['one', 'other']),
        sequence: w.random.pick([1, 2, 3, 4, 5, 6, 7, 8]),
        ageMs: w.random.pick([0, 100_000]),
        isDelayed: w.random.pick([false, true]),
      }),
  ],
  'restore.begin': [restore('begin', () => ({}))],
  'restore.piece': [
    restore('piece', ({ pieces }) => ({ number: 1, records: pieces[0] && decode(pieces[0]) })),
  ],
  'restore.finish': [restore('finish', () => ({ pieces: 1 }))],
};
