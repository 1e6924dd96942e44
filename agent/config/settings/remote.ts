/** The keys of a remote agent, which only connects out and does not gossip. */
import querystring from 'node:querystring';
import * as z from 'zod';
import { parseProxy, proxyProblem, remoteUrlProblem } from '../../../proto/remote/url.ts';
import { remoteFailedAfterMs } from '../../../proto/schema/constants.ts';
import { parseDuration } from '../../../proto/time/duration.ts';
import { block, combined, type Value, value } from '../setting.ts';
import { duration, text, toMs } from './value-types.ts';

/** Declares keys of the block `remote`, which servers use too. */
export function remoteBlock<Values extends Record<string, Value>>(values: Values): Values {
  return block('remote', 'Settings for remote agents, which only connect out and do not gossip.', values);
}

function allowedPatterns(key: string, what: string) {
  return combined({
    key,
    from: remoteBlock({
      patterns: value({
        key,
        description: `On all servers: patterns for the ${what} of remote hosts that service discovery shows. Default: none.`,
        schema: z.array(z.string().min(1).max(256)).max(64),
      }),
    }),
    convert: ({ patterns }): readonly string[] => patterns ?? [],
    reload: 'restart',
  });
}

export const remoteSettings = {
  /** Null unless this is a remote agent. */
  remote: combined({
    key: 'remote',
    from: remoteBlock({
      urls: value({
        key: 'remote.urls',
        description:
          'The URLs at which this agent reaches the servers. An agent with this key is a remote agent. `rollcall enroll` takes the URLs from the join token.',
        schema: z
          .array(text((url) => remoteUrlProblem(url) ?? ''))
          .min(1)
          .max(16),
      }),
      proxy: value({
        key: 'remote.proxy',
        description:
          'An HTTP proxy through which a remote agent connects with CONNECT, such as `http://USER:PASSWORD@proxy.example.com:3128`. The agent does not read `HTTPS_PROXY`.',
        schema: text((proxy) => proxyProblem(proxy) ?? ''),
        secret: (proxy) => (proxy === undefined ? [] : secretsOfProxy(proxy)),
      }),
      failedAfterMs: value({
        key: 'remote.failed_after',
        description:
          'How long this remote host may be out of contact before the servers declare it failed, from `15s` to `1h`.',
        schema: duration(remoteFailedAfterMs.min, '15s').refine((given) => {
          const parsed = parseDuration(given);
          return !parsed.ok || parsed.ms <= remoteFailedAfterMs.max;
        }, 'must be at most 1h; for a host that is often off, set remote.sleeps and missing_after'),
        default: '60s',
        convert: toMs,
      }),
      sleeps: value({
        key: 'remote.sleeps',
        description:
          'For laptops: if the servers lose contact with this remote host, they treat that as a shutdown, and not as a failure. `missing_after` decides when it becomes a problem.',
        schema: z.boolean(),
        default: false,
      }),
    }),
    convert: ({ urls, proxy = null, ...rest }) => (urls === undefined ? null : { urls, proxy, ...rest }),
    reload: 'restart',
  }),
  remoteAllowedTags: allowedPatterns('remote.allowed_tags', 'service tags'),
  remoteAllowedMeta: allowedPatterns('remote.allowed_meta', 'keys in the node and service metadata'),
};

/** The password as it is written, and as the proxy gets it. */
function secretsOfProxy(proxy: string): string[] {
  const { password } = parseProxy(proxy);
  return password === '' ? [] : [proxy, password, querystring.unescape(password)];
}
