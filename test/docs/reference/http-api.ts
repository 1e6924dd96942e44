/** The page about the HTTP API, from the OpenAPI document. */
import { openApiDocument } from '../../../agent/api/http/openapi/document.ts';
import { blocking } from '../../../agent/api/http/openapi/parameters.ts';
import { code, list, page } from './markdown.ts';
import type { Schema } from './schema-keys.ts';

interface Body {
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

interface Operation {
  readonly summary: string;
  readonly description: string;
  readonly parameters: ReadonlyArray<{ name: string; in: string; description: string }>;
  readonly requestBody?: Body;
}

const { paths, components } = (await openApiDocument()) as {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema> };
};

/** The paths that Consul's documents describe. The page only lists them. */
const consulPaths = [
  /^\/v1\/(acl|catalog|coordinate|event|kv|session|snapshot(?!\/)|txn)(\/|$)/,
  /^\/v1\/agent\/(token|self|version|host|members|join|leave|force-leave|reload|maintenance|metrics|monitor)\b/,
  /^\/v1\/agent\/(checks|check(?!\/(run|repair))|services?|health)\b/,
  /^\/v1\/health\/(node|checks|state|service|connect|ingress)\//,
  /^\/v1\/operator\/(raft(?!\/voter)|autopilot|usage|keyring)\b/,
  /^\/v1\/status\/(leader|peers)$/,
];

/** The parameters that rollcall adds to Consul's endpoints. */
const addedParameters = ['for', 'revoke', 'rings'];

/** Says what a group of endpoints is for. */
const introductions: Readonly<Record<string, string>> = {
  apply:
    'These endpoints manage the [checks that you define once for the whole cluster](fleet.md), instead of in the files of each host.',
  cron: 'A [cron job](cron-jobs.md) is a scheduled job that reports each of its runs to rollcall. The reports themselves go to [`/v1/ping`](#ping).',
  events:
    'These endpoints read the [event log](event-log.md), in which the servers record every change of health. The number of an event in that log is its offset.',
  lists:
    'These endpoints provide the data for the tables that the web page and the `rollcall` commands show, such as the list of checks. They are [not stable](stability.md#not-stable), so only `/v1/openapi.json` describes them:',
  notify:
    'These endpoints show and control the [notifications](notifications.md) that the servers send about failures.',
  ping: 'A [cron job](cron-jobs.md) reports each of its runs at a secret URL, so that rollcall can notify you when the job fails or does not run.',
  problems: 'A [problem](problems.md) is something that is wrong, such as a critical check or a failed host.',
};

export function httpApiPage(): string {
  const ofConsul = Object.keys(paths).filter((path) => consulPaths.some((pattern) => pattern.test(path)));
  const own = Object.keys(paths).filter((path) => !ofConsul.includes(path));
  const groups = groupsOf(own);
  const explained = new Set<string>();
  return page(
    'HTTP API',
    `Every agent serves the HTTP API, by default at \`http://127.0.0.1:8500\`. With [access control](access-control.md), send your token in the
header \`X-Consul-Token\`. [Errors](errors.md) lists the responses to requests that fail. If you repeat a change within five minutes
with the same header \`Idempotency-Key\`, the agent sends its first answer again, and does not apply the change twice. [Repeated requests](limits.md#repeated-requests) has the rules and limits.`,
    `Each agent serves the complete schemas of all requests and responses at \`/v1/openapi.json\`, from which you can generate a client. This page lists only the top-level keys of a
JSON request, which you can also spell as Consul does, such as \`ServiceID\` for \`service_id\`. It explains a parameter where it first appears.
With access control, "Needs" names the rights without which a request is refused. "Filtered by" means that the response leaves out the entries for which the token lacks these rights.`,
    `A flag in a query, such as \`hosts\`, is true without a value or with \`true\` or \`1\`, and false with \`false\` or \`0\`. An unclear value such as \`no\` gives status 400.
So does a number that is not a whole number in decimal digits, and a flag, number or duration that is given twice with different values. \`enable\` always needs a value.
In the paths that Consul also has, such as \`/v1/kv/\` and \`/v1/agent/\`, Consul's parameters are read as Consul reads them. Most of Consul's flags are true with any value, so \`?recurse=false\` means the same as \`?recurse\`.`,
    groups.map((group) => `[${group}](#${group})`).join(' · '),
    ...consulSection(ofConsul),
    '## Blocking queries',
    'As in Consul, a blocking query waits until its result has changed. Every endpoint that supports blocking queries accepts these parameters:',
    parameterList(Object.entries(blocking)),
    ...groups.flatMap((group) => [
      `## ${group}`,
      ...(group in introductions ? [introductions[group]!] : []),
      ...(group === 'lists'
        ? [
            own
              .filter((path) => groupOf(path) === group)
              .map(code)
              .join(', '),
          ]
        : own.filter((path) => groupOf(path) === group).flatMap((path) => sectionsOf(path, explained))),
    ]),
  );
}

function groupOf(path: string): string {
  return /^\/v1\/(\w+)/.exec(path)?.[1] ?? 'other';
}

function groupsOf(somePaths: readonly string[]): string[] {
  return [...new Set(somePaths.map(groupOf))].sort();
}

function consulSection(ofConsul: readonly string[]): string[] {
  const added = ofConsul.flatMap((path) =>
    Object.values(paths[path]!)
      .flatMap(({ parameters }) => parameters)
      .filter(({ name }) => addedParameters.includes(name))
      .map(({ name, description }) => [`${path}?${name}`, description] as const),
  );
  return [
    "## Consul's endpoints",
    `[Consul's documents](https://developer.hashicorp.com/consul/api-docs) describe these endpoints, and \`/v1/openapi.json\` has their methods, parameters and ACL rights.`,
    list(
      groupsOf(ofConsul).map((group) =>
        ofConsul
          .filter((path) => groupOf(path) === group)
          .map(code)
          .join(', '),
      ),
    ),
    '### Where rollcall differs',
    `- A registration at the agent accepts rollcall's own [keys for checks](checks.md), and \`depends_on\` and \`min_passing\` for a service.
- Registering a check fails with status 400 if a check with that id belongs to another service and does not come from \`rollcall apply\`.
- \`force-leave\` also revokes the certificate and the tokens of an enrolled host.
- The right \`check:write\` is enough to update a TTL check, and \`oncall:write\` also allows maintenance mode.
- The \`connect\` and \`ingress\` endpoints always return an empty list, because rollcall has no service mesh.`,
    '[Compatibility with Consul](consul-compatibility.md#http-api) lists the other differences. rollcall adds these parameters:',
    parameterList(added),
  ];
}

/** Methods with the same summary share one section. */
function sectionsOf(path: string, explained: Set<string>): string[] {
  const operations = Object.entries(paths[path]!);
  return [...new Set(operations.map(([, { summary }]) => summary))].flatMap((summary) => {
    const same = operations.filter(([, operation]) => operation.summary === summary);
    const methods = same.map(([method]) => method.toUpperCase()).join(', ');
    return [`### ${methods} ${path}`, ...paragraphsOf(same.at(-1)![1], explained)];
  });
}

function paragraphsOf(
  { summary, description, parameters, requestBody }: Operation,
  explained: Set<string>,
): string[] {
  const query = parameters.filter((parameter) => parameter.in === 'query');
  const blocks = Object.keys(blocking).every((key) => query.some(({ name }) => name === key));
  const own = query.filter(({ name }) => !(blocks && name in blocking));
  const fresh = own.filter(({ name, description }) => !explained.has(name + description));
  const known = own.filter((parameter) => !fresh.includes(parameter));
  for (const { name, description } of fresh) explained.add(name + description);
  const body = requestBody?.content?.['application/json'];
  const keys = body === undefined ? [] : outerKeys(body.schema);
  return [
    [
      summary,
      shortRights(description),
      ...(blocks ? ['Supports [blocking queries](#blocking-queries).'] : []),
      ...(keys.length === 0 ? [] : [`Body: ${keys.map(code).join(', ')}.`]),
      ...(known.length === 0 ? [] : [`As above: ${known.map(({ name }) => code(`?${name}`)).join(', ')}.`]),
    ].join(' '),
    ...(fresh.length === 0 ? [] : [parameterList(fresh.map(({ name, description }) => [name, description]))]),
  ];
}

/** The introduction of the page explains these short forms. */
function shortRights(description: string): string {
  return description
    .replace(
      'With access control, the response contains only the entries for which the token has',
      'Filtered by',
    )
    .replace('With access control, the token needs', 'Needs')
    .replace('The request needs no ACL rights', 'Needs no token');
}

function parameterList(rows: ReadonlyArray<readonly [string, string]>): string {
  return list(rows.map(([name, meaning]) => `${code(name)}: ${meaning}`));
}

function outerKeys({ $ref, properties = {} }: Schema): string[] {
  return $ref === undefined
    ? Object.keys(properties)
    : outerKeys(components.schemas[$ref.split('/').at(-1)!]!);
}
