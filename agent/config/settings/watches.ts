/**
 * `watches`, as in Consul: a handler runs when the response of an API path has changed. Watches of features
 * that rollcall does not have are ignored with a warning.
 */

import * as z from 'zod';
import type { Permission } from '../../../proto/acl/permission.ts';
import { isOneOf } from '../../../proto/encoding/type-guards.ts';
import { fitsUrl, urlRule, withoutLeadingSlash } from '../../../proto/schema/kv.ts';
import { credentialsIn } from '../../../proto/secrets/secrets.ts';
import { parseDuration } from '../../../proto/time/duration.ts';
import type { Problems } from '../problems.ts';
import { setting } from '../setting.ts';
import { type SourceObject, toPlain, valueAt } from '../sources/source-tree.ts';
import { toMs } from './value-types.ts';

/** A handler that runs when the response of an API path has changed. */
export interface WatchConfig {
  readonly type: string;
  /** Path and query of the HTTP API. */
  readonly path: string;
  /** ACL token of the watch. It is a secret and must not appear in any output. */
  readonly token: string;
  /** The rights without which the response is always empty. A missing name stands for any name. */
  readonly needs: ReadonlyArray<readonly [right: Permission, name?: string | undefined]>;
  readonly handler: WatchHandler;
}

export type WatchHandler =
  | { readonly type: 'script'; readonly args: readonly string[] }
  | {
      readonly type: 'http';
      readonly url: string;
      readonly method: string;
      readonly headers: Readonly<Record<string, readonly string[]>>;
      readonly timeoutMs: number;
      readonly tlsSkipVerify: boolean;
    };

const unsupported = ['connect_roots', 'connect_leaf', 'agent_service'] as const;

const httpHandler = z.strictObject({
  path: z
    .url({ protocol: /^https?$/, error: 'must be a URL such as http://127.0.0.1:8000/hook' })
    .describe('URL to which the handler sends the watched data.'),
  method: z.string().optional().describe('HTTP method of the request. Default: POST.'),
  timeout: z
    .string()
    .refine((text) => parseDuration(text).ok, 'must be a duration such as "10s"')
    .optional()
    .describe('How long the request may take. Default: 10s.'),
  header: z
    .record(z.string(), z.array(z.string()))
    .optional()
    .describe('Headers to send; each has a list of values.'),
  tls_skip_verify: z.boolean().optional().describe('Do not verify the TLS certificate of the server.'),
});

const keyName = z.string().refine((text) => fitsUrl(withoutLeadingSlash(text)), urlRule);

const watchSchema = z
  .strictObject({
    type: z
      .enum(['services', 'service', 'nodes', 'checks', 'event', 'key', 'keyprefix', ...unsupported])
      .describe('What to watch. The types connect_roots, connect_leaf and agent_service have no effect.'),
    service: z
      .string()
      .optional()
      .describe('For the types `service` and `checks`: the name of the service to watch.'),
    tag: z
      .union([z.string(), z.array(z.string())])
      .optional()
      .describe('For the type `service`: watch only the instances that have these tags.'),
    passingonly: z
      .boolean()
      .optional()
      .describe('For the type `service`: watch only the instances whose checks are all passing.'),
    state: z
      .string()
      .optional()
      .describe(
        'For the type `checks`: watch only the checks with this status, which is any (the default), passing, warning or critical.',
      ),
    name: z
      .string()
      .optional()
      .describe('For the type `event`: the name of the user event to watch; default: all user events.'),
    filter: z
      .string()
      .optional()
      .describe("Watch only the entries that match this expression, in Consul's filter language."),
    stale: z.boolean().optional().describe('Let any server answer, and not only the leader.'),
    datacenter: z
      .string()
      .optional()
      .describe('Name of the datacenter. Only the datacenter of this agent is accepted.'),
    token: z.string().optional().describe('ACL token with which the watch reads.'),
    args: z
      .array(z.string())
      .min(1)
      .optional()
      .describe('The program to run after each change, and its arguments.'),
    handler: z.string().optional().meta({
      deprecated: true,
      description: 'Shell command to run after each change. This key is deprecated: use `args` instead.',
    }),
    handler_type: z
      .enum(['script', 'http'])
      .optional()
      .describe('Whether the handler runs a program (`script`, the default) or sends a request (`http`).'),
    http_handler_config: httpHandler
      .optional()
      .describe('The request that a handler of the type `http` sends after each change.'),
    key: keyName
      .optional()
      .describe(
        'For the type `key`: the key to watch. If the key does not exist, the handler receives null.',
      ),
    prefix: keyName
      .optional()
      .describe(
        'For the type `keyprefix`: watch all keys that begin with this text. Write / to watch every key.',
      ),
  })
  .superRefine((watch, context) => {
    const refuse = (message: string, key: string) =>
      context.addIssue({ code: 'custom', message, path: key === '' ? [] : [key] });
    if (watch.type === 'service' && !watch.service) refuse('needs the name of a service: service', '');
    if (watch.type === 'key' && !keyOf(watch.key)) refuse('needs the name of a key: key', '');
    if (watch.type === 'keyprefix' && !watch.prefix) refuse('needs the beginning of the keys: prefix', '');
    if (watch.service && watch.state) refuse('cannot be combined with service', 'state');
    if (watch.handler_type === 'http') {
      if (!watch.http_handler_config) refuse('needs http_handler_config', 'handler_type');
    } else if (!watch.args && !watch.handler) refuse('needs a program to run: args', '');
  });
type Watch = z.output<typeof watchSchema>;

export const watchSettings = {
  watches: setting({
    key: 'watches',
    description:
      'As in Consul, a watch runs a program or sends an HTTP request when services, nodes, checks or KV entries change, or when a user event arrives.',
    schema: z.array(watchSchema),
    convert: (watches) => resolveWatches(watches ?? []),
    secret: (watches) => watches.flatMap(secretsOf),
    reload: 'live',
  }),
};

function secretsOf({ token, handler }: WatchConfig): readonly string[] {
  const headers = Object.entries(handler.type === 'http' ? handler.headers : {});
  const pairs = headers.flatMap(([name, values]) => values.map((value) => [name, value] as const));
  return [token, ...credentialsIn([...pairs, ...Object.entries(handler)])];
}

export function checkWatches(tree: SourceObject, problems: Problems): void {
  const watches = valueAt(tree, ['watches']);
  if (watches?.kind !== 'list') return;
  for (const [index, item] of watches.items.entries()) {
    const { type } = toPlain(item) as Watch;
    if (!isOneOf(type, unsupported)) continue;
    const message = `rollcall has no watches of type ${type}; it has no effect`;
    problems.warning(item.at, ['watches', index], message);
  }
}

function resolveWatches(watches: readonly Watch[]): readonly WatchConfig[] {
  return watches
    .filter(({ type }) => !isOneOf(type, unsupported))
    .map((watch) => ({
      type: watch.type,
      path: pathOf(watch),
      token: watch.token ?? '',
      needs: rightsOf(watch),
      handler: handlerOf(watch),
    }));
}

function rightsOf({ type, service, name }: Watch): WatchConfig['needs'] {
  if (type === 'event') return [['event:read', name]];
  if (type === 'key' || type === 'keyprefix') return [['key:read']];
  if (type === 'services') return [['service:read']];
  return service && type !== 'nodes' ? [['service:read', service], ['node:read']] : [['node:read']];
}

function pathOf(watch: Watch): string {
  const { type, service = '', state = 'any', tag = [], name } = watch;
  const paths: Partial<Record<Watch['type'], string>> = {
    services: '/v1/catalog/services',
    nodes: '/v1/catalog/nodes',
    service: `/v1/health/service/${encodeURIComponent(service)}`,
    checks: service
      ? `/v1/health/checks/${encodeURIComponent(service)}`
      : `/v1/health/state/${encodeURIComponent(state)}`,
    event: '/v1/event/list',
    key: `/v1/kv/${keyOf(watch.key)}`,
    keyprefix: `/v1/kv/${keyOf(watch.prefix)}`,
  };
  const query = new URLSearchParams();
  if (type === 'service') for (const one of [tag].flat()) query.append('tag', one);
  if (type === 'service' && watch.passingonly) query.set('passing', '1');
  if (type === 'event' && name) query.set('name', name);
  if (type === 'keyprefix') query.set('recurse', '');
  if (watch.stale) query.set('stale', '');
  if (watch.filter) query.set('filter', watch.filter);
  if (watch.datacenter) query.set('dc', watch.datacenter);
  return `${paths[type]}?${query}`;
}

function keyOf(text = ''): string {
  return encodeURIComponent(withoutLeadingSlash(text));
}

function handlerOf({ handler_type: type, http_handler_config: http, args, handler }: Watch): WatchHandler {
  if (type !== 'http' || http === undefined) {
    return { type: 'script', args: args ?? ['/bin/sh', '-c', handler ?? ''] };
  }
  return {
    type: 'http',
    url: http.path,
    method: http.method ?? 'POST',
    headers: http.header ?? {},
    timeoutMs: toMs(http.timeout ?? '10s'),
    tlsSkipVerify: http.tls_skip_verify ?? false,
  };
}
