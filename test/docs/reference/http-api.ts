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

/** Says what a group of endpoints is for. Groups that a user of Consul already knows have no introduction. */
const introductions: Readonly<Record<string, string>> = {
  apply:
    'These endpoints manage the [checks that you define once for the whole cluster](../concepts/fleet.md), instead of in the files of each host.',
  cron: 'A [cron job](cron-jobs.md) is a scheduled job that reports each of its runs to rollcall. The reports themselves go to [`/v1/ping`](#ping).',
  event:
    "These endpoints send and list Consul's user events. For the log of changes of health, see [`/v1/events`](#events).",
  events:
    'These endpoints read the [event log](../concepts/events.md), in which the servers record every change of health. The number of an event in that log is its offset.',
  lists:
    'These endpoints provide the data for the tables that the web page and the `rollcall` commands show, such as the list of checks. The servers filter and sort the rows, and return them in pages.',
  notify:
    'These endpoints show and control the [notifications](../concepts/notifications.md) that the servers send about failures.',
  ping: 'A [cron job](cron-jobs.md) reports each of its runs at a secret URL, so that rollcall can notify you when the job fails or does not run.',
  problems:
    'A [problem](../concepts/problems.md) is a failure that needs attention, such as a critical check or a failed host.',
};

export function httpApiPage(): string {
  const groupOf = (path: string) => /^\/v1\/(\w+)/.exec(path)?.[1] ?? 'other';
  const groups = [...new Set(Object.keys(paths).map(groupOf))].sort();
  return page(
    'HTTP API',
    `Every agent serves the HTTP API, by default at \`http://127.0.0.1:8500\`. With [access control](access-control.md), send your token in the
header \`X-Consul-Token\`. [Errors](errors.md) lists the responses to requests that fail.`,
    `For requests and responses in JSON, this page lists only the outer keys. Each agent serves the complete schemas at \`/v1/openapi.json\`. In a
request, you can also spell a key as Consul does, such as \`ServiceID\` for \`service_id\`.`,
    `A flag in a query, such as \`hosts\`, is true without a value or with \`true\` or \`1\`, and false with \`false\` or \`0\`. An unclear value such as \`no\` gives status 400.
So does a number that is not a whole number in decimal digits, and a flag, number or duration that is given twice with different values. \`enable\` always needs a value.
In the paths that Consul also has, such as \`/v1/kv/\` and \`/v1/agent/\`, Consul's parameters are read as Consul reads them. Most of Consul's flags are true with any value, so \`?recurse=false\` means the same as \`?recurse\`.`,
    groups.map((group) => `[${group}](#${group})`).join(' · '),
    '## Blocking queries',
    'As in Consul, a blocking query waits until its result has changed. Every endpoint that supports blocking queries accepts these parameters:',
    parameterTable(Object.entries(blocking)),
    ...groups.flatMap((group) => [
      `## ${group}`,
      ...(group in introductions ? [introductions[group]!] : []),
      ...Object.entries(paths)
        .filter(([path]) => groupOf(path) === group)
        .flatMap(([path, methods]) =>
          Object.entries(methods).flatMap(([method, operation]) =>
            section(`${method.toUpperCase()} ${path}`, operation),
          ),
        ),
    ]),
  );
}

function section(
  route: string,
  { summary, description, parameters, requestBody, responses }: Operation,
): string[] {
  const query = parameters.filter((parameter) => parameter.in === 'query');
  const blocks = Object.keys(blocking).every((key) => query.some(({ name }) => name === key));
  const own = query.filter(({ name }) => !(blocks && name in blocking));
  return [
    `### ${route}`,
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
  return Object.entries(body?.content ?? {}).map(
    ([type, { schema }]) => `${title}: ${code(type === 'application/json' ? outline(schema) : type)}`,
  );
}

/** The outer keys of a JSON value, such as `[{ Name, Offset }]`. */
function outline({ $ref, items, anyOf, properties, additionalProperties: values, type }: Schema): string {
  if ($ref !== undefined) return outline(components.schemas[$ref.split('/').at(-1)!]!);
  if (items !== undefined) return `[${outline(items)}]`;
  if (anyOf !== undefined) return anyOf.map(outline).join(' or ');
  if (properties !== undefined) return `{ ${Object.keys(properties).join(', ')} }`;
  return typeof values === 'object' ? `{ NAME: ${outline(values)} }` : String(type ?? 'any');
}
