/** An operation for each route of the program. One that is not listed here is requested without a query or a body. */
import { allRoutes } from '../../../agent/api/http/routes.ts';
import { definitionsOf, websiteOf, webUrl } from './installation.ts';
import { type Operation, ofEverything, ofOneThing, ofWholeState, type Trial } from './operation.ts';

interface Request {
  /** Replaces the parameter of the path. */
  readonly param?: string;
  readonly query?: string;
  readonly body?: unknown;
}
type Example = (trial: Trial) => Request | Promise<Request>;

const params: Record<string, string> = {
  ...{ node: 'host-8', service: 'service-7', state: 'critical', key: 'app-7/key-7' },
  ...{ target: 'website-7', job: 'job-7', any: 'checks' },
};

/** The reasons not to time a route, by the patterns of the routes. */
const skipped: Array<[RegExp, string]> = [
  [/\/stream$|\/monitor$/, 'does not end; see the scenarios'],
  [
    /\/(leave|force-leave|join)\b(?!-)|bootstrap|agent\/token|finalize|keyring|key-rotation/,
    'changes the cluster',
  ],
  [
    /^(?!GET).*\/operator\/|query-members|enrollment\/services\/|health\/(run|maintenance)|agent\/work/,
    'needs other agents',
  ],
  [/sso$|oidc|acl\/log|binding-rule\b(?!s)|auth-method\b(?!s)/, 'needs an identity provider'],
  [/^(GET|POST) \/v1\/notify\/ack|assets|logo/, 'needs the link of a message or page'],
  [/check\/repair/, 'waits for a failure'],
  [/problems\/retire/, 'needs a service that has been down for a minute'],
  [/apply\/for-page|status\/settings$/, 'the same work as PUT /v1/apply'],
];

const make =
  (path: string, bodyOf: (name: string) => object, field = 'ID') =>
  async ({ server, name }: Trial): Promise<Request> => {
    const body = bodyOf(name);
    return { param: (await server.json('PUT', path, body))[field], body };
  };
const silenceOf = (reason: string) => ({ node: 'host-8', for: '1h', reason, by: 'bench' });
const policyOf = (Name: string) => ({ Name, Rules: 'key "a" { policy = "read" }' });
const noticeOf = (Title: string) => ({ Kind: 'incident', Title, Text: 'We are looking into it.' });
const definitionOf = (name: string) => ({ Kind: 'targets', Definition: websiteOf(name) });
const ownCheckOf = (Name: string) => ({ Name, TTL: '1h', Status: 'passing' });
const ownServiceOf = (Name: string) => ({ Name, Port: 80 });
const created =
  (path: string, bodyOf: (name: string) => unknown, method = 'PUT') =>
  async ({ server, name }: Trial): Promise<Request> => {
    await server.call(method, path.replace('NAME', name), bodyOf(name));
    return { param: name, body: bodyOf(name) };
  };
const withBody =
  (bodyOf: (name: string) => unknown): Example =>
  ({ name }) => ({ param: name, body: bodyOf(name) });
const withQuery =
  (query: string): Example =>
  () => ({ query });
const changed =
  (example: Example, change: Request): Example =>
  async (trial) => ({ ...(await example(trial)), ...change });
const ownCheck = created('/v1/agent/check/register', ownCheckOf);
const ownService = created('/v1/agent/service/register', ownServiceOf);
const website = created('/v1/definitions', definitionOf, 'POST');
const cursor = created('/v1/events/cursors/NAME', () => ({ offset: 0 }));
const problem = { node: 'host-8', check: 'check-9', by: 'bench' };

/** The first pattern that matches a route counts. */
const examples: Array<[RegExp, Example]> = [
  [/acl\/token\/\{/, make('/v1/acl/token', (Description) => ({ Description }), 'AccessorID')],
  [/acl\/token$/, withBody((Description) => ({ Description }))],
  [/acl\/policy\/name/, created('/v1/acl/policy', policyOf)],
  [/acl\/policy\/\{/, make('/v1/acl/policy', policyOf)],
  [/acl\/policy$/, withBody(policyOf)],
  [/acl\/role\/name/, created('/v1/acl/role', (Name) => ({ Name }))],
  [/acl\/role\/\{/, make('/v1/acl/role', (Name) => ({ Name }))],
  [/acl\/role$|session\/create/, withBody((Name) => ({ Name }))],
  [/session\/.*\{id/, make('/v1/session/create', (Name) => ({ Name, TTL: '60s' }))],
  [/join-tokens\/\{/, make('/v1/join-tokens', () => ({ role: 'client', ttl: '1h' }))],
  [/PUT \/v1\/join-tokens/, withBody(() => ({ role: 'client', ttl: '1h' }))],
  [/silences\/\{/, make('/v1/silences', silenceOf)],
  [/PUT \/v1\/silences/, withBody(silenceOf)],
  [
    /notices\/\{/,
    async ({ server, name }) => {
      await server.call('POST', '/v1/status/notices', noticeOf(name));
      const { ID, Revision } = (await server.json('GET', '/v1/status/notices')).Notices.find(
        (each: { Title: string }) => each.Title === name,
      );
      return { param: ID, query: `cas=${Revision}`, body: noticeOf(`${name} again`) };
    },
  ],
  [/POST .*notices/, withBody(noticeOf)],
  [/definitions\/pause/, changed(website, { query: 'enable=true' })],
  [
    /definitions\/\{/,
    async ({ server, name }) => {
      const { Revision } = await server.json('POST', '/v1/definitions', definitionOf(name));
      const body = { Kind: 'targets', Definition: { ...websiteOf(name), title: 'Changed' } };
      return { param: name, query: `cas=${Revision}`, body };
    },
  ],
  [/POST \/v1\/definitions/, withBody(definitionOf)],
  [/DELETE \/v1\/apply/, async (trial) => ({ query: `kind=targets&name=${(await website(trial)).param}` })],
  [/PUT \/v1\/apply$/, ({ scale }) => ({ body: definitionsOf(scale) })],
  [/apply\/test/, withBody(websiteOf)],
  [/check\/register/, withBody(ownCheckOf)],
  [/check\/update/, changed(ownCheck, { body: { Status: 'warning' } })],
  [/check\/run/, created('/v1/agent/check/register', (Name) => ({ Name, HTTP: webUrl, Interval: '1h' }))],
  [/\{check_id/, ownCheck],
  [/service\/register/, withBody(ownServiceOf)],
  [/service\/maintenance/, changed(ownService, { query: 'enable=false' })],
  [/\{service_id|agent\/health\/service/, ownService],
  [/agent\/maintenance/, withQuery('enable=false')],
  [/catalog\/register/, withBody((Node) => ({ Node, Address: '10.9.0.1', Service: { Service: 'added' } }))],
  [/catalog\/deregister/, created('/v1/catalog/register', (Node) => ({ Node, Address: '10.9.0.1' }))],
  [/events\/notes/, withBody((text) => ({ text }))],
  [/coordinate\/node\//, () => ({ param: 'server' })],
  [
    /coordinate\/update/,
    withBody(() => ({
      Node: 'server',
      Coord: { Vec: Array(8).fill(0.01), Error: 1, Adjustment: 0, Height: 1e-5 },
    })),
  ],
  [/cursors\/\{/, cursor],
  [/(PUT|DELETE) \/v1\/kv|event\/fire|user-event/, withBody(String)],
  [/txn/, withBody((Key) => [{ KV: { Verb: 'set', Key, Value: 'AA==' } }])],
  [/PUT \/v1\/notify\/(ack|release)/, withBody(() => problem)],
  [/notify\/explain|history$/, withQuery('node=host-8&check=check-9')],
  [/notify\/test$/, withQuery('receiver=team-7')],
  [/notify\/test-unsaved/, withBody((name) => ({ name, type: 'webhook', url: webUrl }))],
  [
    /notify\/heartbeat/,
    changed(
      withBody(() => ({ URL: webUrl })),
      { query: 'test' },
    ),
  ],
  [/notify\/settings/, withQuery('timezone=UTC')],
  [/health\/values/, () => ({ param: 'website-7', query: 'check=home' })],
  [/history\/|report$/, withQuery('since=365d')],
  [/lists\/instances/, withQuery('service=service-7&limit=50')],
  [/lists\/(?!map)|events\/search/, withQuery('limit=50')],
  [/GET \/v1\/events$/, withQuery('after=0&limit=100')],
  [
    /\/ping\//,
    async ({ server }) => ({
      param: /ping\/([\w-]+)/.exec(String(await server.call('GET', '/v1/cron-jobs/paths')))![1]!,
    }),
  ],
  [
    /snapshot\/events/,
    async ({ server }) => {
      const [{ Offset }] = await server.json('GET', '/v1/events?last=1');
      return { query: `after=${Offset - 10_000}&until=${Offset}` };
    },
  ],
  [
    /snapshot\/restore/,
    async ({ server }) => {
      const { ID } = await server.json(
        'PUT',
        '/v1/snapshot/upload',
        await server.call('GET', '/v1/snapshot'),
      );
      return { param: ID };
    },
  ],
  [/PUT \/v1\/snapshot/, async ({ server }) => ({ body: await server.call('GET', '/v1/snapshot') })],
];

function operationOf(key: string): Operation {
  const [method = '', path = ''] = key.split(' ');
  const isOfOne = method === 'GET' ? /lists\/(?!map)/.test(path) : !/apply$|reload|doctor/.test(path);
  const run = async (trial: Trial) => {
    const { param, query, body } = (await examples.find(([routes]) => routes.test(key))?.[1](trial)) ?? {};
    const url = path.replace(/\{(\w+)\}/, (_, name: string) => param ?? params[name] ?? name);
    const sent = ['GET', 'HEAD', 'DELETE'].includes(method) ? undefined : body;
    const port = /^\/(status|feed.atom|v1\/status\/page)$/.test(path) ? trial.server.statusPort : undefined;
    const call = () => trial.server.call(method, query ? `${url}?${query}` : url, sent, port);
    // Pages and scrapers repeat their reads, so V8 has compiled that code.
    const endMs = performance.now() + 300;
    for (let count = 0; method === 'GET' && count < 5 && performance.now() < endMs; count++) await call();
    return trial.measure(call);
  };
  return {
    name: key,
    ...(key.startsWith('PUT /v1/snapshot') ? ofWholeState : isOfOne ? ofOneThing : ofEverything),
    run: skipped.find(([routes]) => routes.test(key))?.[1] ?? run,
  };
}

export const routeOperations: Operation[] = Object.keys(allRoutes).map(operationOf);
