/** The page about the HTTP API, from the OpenAPI document. */
import { openApiDocument } from '../../../agent/api/http/openapi/document.ts';
import { blocking } from '../../../agent/api/http/openapi/parameters.ts';
import { code, page, table } from './markdown.ts';
import type { Schema } from './schema-keys.ts';

interface Body {
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

interface Operation {
  readonly summary: string;
  readonly description: string;
  readonly parameters: ReadonlyArray<{ name: string; in: string; description: string }>;
  readonly requestBody?: Body;
  readonly responses: { readonly 200: Body };
}

const { paths, components } = (await openApiDocument()) as {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema> };
};

/** The paths that Consul's documents describe. The page only lists them. */
const consulPaths = [
  /^\/v1\/(acl|catalog|coordinate|event|kv|session|snapshot|txn)(\/|$)/,
  /^\/v1\/agent\/(token|self|version|host|members|join|leave|force-leave|reload|maintenance|metrics|monitor)\b/,
  /^\/v1\/agent\/(checks|check(?!\/run)|services?|health)\b/,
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
    'These endpoints provide the data for the tables that the web page and the `rollcall` commands show, such as the list of checks. They are [not stable](stability.md#not-stable), so only `/v1/openapi.json` has their parameters.',
  notify:
    'These endpoints show and control the [notifications](notifications.md) that the servers send about failures.',
  ping: 'A [cron job](cron-jobs.md) reports each of its runs at a secret URL, so that rollcall can notify you when the job fails or does not run.',
  problems: 'A [problem](problems.md) is something that is wrong, such as a critical check or a failed host.',
};

export function httpApiPage(): string {
  const ofConsul = Object.keys(paths).filter((path) => consulPaths.some((pattern) => pattern.test(path)));
  const own = Object.keys(paths).filter((path) => !ofConsul.includes(path));
  const groups = groupsOf(own);
  return page(
    'HTTP API',
    `Every agent serves the HTTP API, by default at \`http://127.0.0.1:8500\`. With [access control](access-control.md), send your token in the
header \`X-Consul-Token\`. [Errors](errors.md) lists the responses to requests that fail. For five minutes, an agent
answers a repeated change with the same header \`Idempotency-Key\` as before, and does not do it again.`,
    `For requests and responses in JSON, this page lists only the outer keys. Each agent serves the complete schemas at \`/v1/openapi.json\`, from which you can generate a client. In a
request, you can also spell a key as Consul does, such as \`ServiceID\` for \`service_id\`.`,
    `A flag in a query, such as \`hosts\`, is true without a value or with \`true\` or \`1\`, and false with \`false\` or \`0\`. An unclear value such as \`no\` gives status 400.
So does a number that is not a whole number in decimal digits, and a flag, number or duration that is given twice with different values. \`enable\` always needs a value.
In the paths that Consul also has, such as \`/v1/kv/\` and \`/v1/agent/\`, Consul's parameters are read as Consul reads them. Most of Consul's flags are true with any value, so \`?recurse=false\` means the same as \`?recurse\`.`,
    groups.map((group) => `[${group}](#${group})`).join(' · '),
    ...consulSection(ofConsul),
    '## Blocking queries',
    'As in Consul, a blocking query waits until its result has changed. Every endpoint that supports blocking queries accepts these parameters:',
    parameterTable(Object.entries(blocking)),
    ...groups.flatMap((group) => [
      `## ${group}`,
      ...(group in introductions ? [introductions[group]!] : []),
      ...own.filter((path) => groupOf(path) === group).flatMap(group === 'lists' ? summariesOf : sectionsOf),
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
  const withMethods = (path: string) =>
    `${code(path)} (${Object.keys(paths[path]!).join(', ').toUpperCase()})`;
  const added = ofConsul.flatMap((path) =>
    Object.values(paths[path]!)
      .flatMap(({ parameters }) => parameters)
      .filter(({ name }) => addedParameters.includes(name))
      .map(({ name, description }) => [code(`${path}?${name}`), description]),
  );
  return [
    "## Consul's endpoints",
    `[Consul's documents](https://developer.hashicorp.com/consul/api-docs) describe these endpoints, and \`/v1/openapi.json\` has their parameters and ACL rights.`,
    table(
      ['group', 'endpoints'],
      groupsOf(ofConsul).map((group) => [
        group,
        ofConsul
          .filter((path) => groupOf(path) === group)
          .map(withMethods)
          .join(', '),
      ]),
    ),
    '### Where rollcall differs',
    `- A registration at the agent accepts rollcall's own [keys for checks](checks.md), and \`depends_on\` and \`min_passing\` for a service.
- Registering a check fails with status 400 if a check with that id belongs to another service and does not come from \`rollcall apply\`.
- \`force-leave\` also revokes the certificate and the tokens of an enrolled host.
- The right \`check:write\` is enough to update a TTL check, and \`oncall:write\` also allows maintenance mode.
- The \`connect\` and \`ingress\` endpoints always return an empty list, because rollcall has no service mesh.`,
    '[Compatibility with Consul](consul-compatibility.md#http-api) lists the other differences. rollcall adds these parameters:',
    table(['parameter', 'meaning'], added),
  ];
}

function summariesOf(path: string): string[] {
  return Object.entries(paths[path]!).map(
    ([method, { summary }]) => `- ${code(`${method.toUpperCase()} ${path}`)}: ${summary}`,
  );
}

/** Methods with the same text share one section. */
function sectionsOf(path: string): string[] {
  const methodsByText = new Map<string, string[]>();
  for (const [method, operation] of Object.entries(paths[path]!)) {
    const text = paragraphsOf(operation).join('\n\n');
    methodsByText.set(text, [...(methodsByText.get(text) ?? []), method.toUpperCase()]);
  }
  return [...methodsByText].map(([text, methods]) => `### ${methods.join(', ')} ${path}\n\n${text}`);
}

function paragraphsOf({ summary, description, parameters, requestBody, responses }: Operation): string[] {
  const query = parameters.filter((parameter) => parameter.in === 'query');
  const blocks = Object.keys(blocking).every((key) => query.some(({ name }) => name === key));
  const own = query.filter(({ name }) => !(blocks && name in blocking));
  return [
    `${summary} ${description}${blocks ? ' The endpoint supports [blocking queries](#blocking-queries).' : ''}`,
    ...(own.length === 0
      ? []
      : [parameterTable(own.map((parameter) => [parameter.name, parameter.description]))]),
    ...bodyLines('Request body', requestBody),
    ...bodyLines('Response body', responses[200]),
  ];
}

function parameterTable(rows: ReadonlyArray<readonly [string, string]>): string {
  return table(
    ['parameter', 'meaning'],
    rows.map(([name, meaning]) => [code(name), meaning]),
  );
}

function bodyLines(title: string, body: Body | undefined): string[] {
  const forms = Object.entries(body?.content ?? {}).map(([type, { schema }]) =>
    code(type === 'application/json' ? outline(schema) : type),
  );
  return forms.length === 0 ? [] : [`${title}: ${forms.join(' or ')}`];
}

/** The outer keys of a JSON value, such as `[{ Name, Offset }]`. */
function outline({ $ref, items, anyOf, properties, additionalProperties: values, type }: Schema): string {
  if ($ref !== undefined) return outline(components.schemas[$ref.split('/').at(-1)!]!);
  if (items !== undefined) return `[${outline(items)}]`;
  if (anyOf !== undefined) return anyOf.map(outline).join(' or ');
  if (properties !== undefined) return `{ ${Object.keys(properties).join(', ')} }`;
  return typeof values === 'object' ? `{ NAME: ${outline(values)} }` : String(type ?? 'any');
}
