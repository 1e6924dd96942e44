/** The role of this agent, its data directory, and how it joins a cluster. */
import { resolve as resolvePath } from 'node:path';
import * as z from 'zod';
import { assert } from '../../../proto/assert.ts';
import { messageOf } from '../../../proto/errors.ts';
import { parseAddress } from '../../../proto/parse/address.ts';
import { combined, setting, value } from '../setting.ts';
import { duration, integer, text, toMs } from './value-types.ts';

const member = text((value) => {
  if (/^\s*provider=/.test(value))
    return 'cloud auto-join (`provider=…`) is not supported; use host names or addresses';
  try {
    parseAddress(value, 1);
    return '';
  } catch (error) {
    return messageOf(error);
  }
});

const gossipKeyBytes = [16, 24, 32];

export const clusterSettings = {
  /** Absolute path of the data directory. Null with `--dev`, which keeps everything in memory. */
  dataDir: setting({
    key: 'data_dir',
    description:
      'Folder in which the agent keeps its state across restarts. A server also stores the Raft log and the event log there.',
    schema: z.string().min(1),
    convert: (path, { dev, folder }) => {
      if (dev) return null;
      assert(path !== undefined, 'the rules require data_dir');
      return resolvePath(folder, path);
    },
    reload: 'restart',
  }),
  dev: combined({
    key: 'dev',
    from: {},
    convert: (_, { dev }) => dev,
    reload: 'restart',
  }),
  server: setting({
    key: 'server',
    description:
      'Run this agent as a server, which takes part in Raft and stores the catalog and the event log.',
    schema: z.boolean(),
    default: false,
    devDefault: true,
    reload: 'restart',
  }),
  /** Number of servers to wait for before bootstrapping a cluster; 0: never bootstrap. */
  bootstrapExpect: combined({
    key: 'bootstrap_expect',
    from: {
      // `rules.ts` converts `bootstrap: true` to `bootstrap_expect: 1`.
      bootstrap: value({
        key: 'bootstrap',
        description: 'Same as bootstrap_expect: 1.',
        schema: z.boolean(),
      }),
      expect: value({
        key: 'bootstrap_expect',
        description: 'Number of servers to wait for before bootstrapping a new cluster.',
        schema: integer(0, 99),
        default: 0,
        devDefault: 1,
      }),
    },
    convert: ({ expect }) => expect,
    reload: 'restart',
  }),
  /**
   * Members to join, each as `host`, `host:port`, `[::1]:port` or `::1`. The default port is the gossip port.
   */
  retryJoin: setting({
    key: 'retry_join',
    description:
      'Addresses (HOST[:PORT]) of members through which this agent joins the cluster. The agent tries again until one of them answers.',
    schema: z.array(member),
    convert: (members) => members ?? [],
    reload: 'live',
  }),
  retryIntervalMs: setting({
    key: 'retry_interval',
    description: 'Time between two attempts to join the members in `retry_join`.',
    schema: duration(100, '100ms'),
    // Consul waits 30 s. A shorter interval makes the first start of a cluster faster.
    default: '5s',
    convert: toMs,
    reload: 'live',
  }),
  startJoin: setting({
    key: 'start_join',
    description: 'Members to join at start, without retries.',
    schema: z.array(member),
    convert: (members) => members ?? [],
    reload: 'restart',
  }),
  /** Gossip key: 16, 24 or 32 bytes in base64. */
  encrypt: setting({
    key: 'encrypt',
    description: 'Key that encrypts gossip, in Base64. `rollcall keygen` prints a new key.',
    schema: text((value) => {
      const bytes = Buffer.from(value, 'base64');
      const exact = bytes.toString('base64').replaceAll('=', '') === value.replaceAll('=', '');
      return exact && gossipKeyBytes.includes(bytes.length)
        ? ''
        : 'must be 16, 24 or 32 bytes in base64 (`rollcall keygen` makes one)';
    }),
    convert: (key) => key ?? null,
    secret: true,
    reload: 'restart',
  }),
  /** Whether installed and rotated gossip keys are stored on disk and loaded after a restart. */
  keepsKeyring: setting({
    key: 'disable_keyring_file',
    description: 'Do not store gossip keys on disk; after a restart only `encrypt` is used.',
    schema: z.boolean(),
    default: false,
    convert: (disabled) => !disabled,
    reload: 'restart',
  }),
};
