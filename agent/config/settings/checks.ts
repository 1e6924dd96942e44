/** Settings that apply to all checks. */

import * as z from 'zod';
import { appliedRights, defaultAppliedPolicy, folderRight } from '../../../proto/schema/applied-rights.ts';
import { hostRootIn } from '../host-root.ts';
import { block, combined, setting, value } from '../setting.ts';
import { integer } from './value-types.ts';

export const checkSettings = {
  enableScriptChecks: setting({
    key: 'enable_script_checks',
    description:
      'Allow script checks from files and from the HTTP API, and `container` and `kubernetes` checks from the HTTP API. Every client that can write to the API can then run programs.',
    schema: z.boolean(),
    default: false,
    reload: 'live',
  }),
  enableLocalScriptChecks: setting({
    key: 'enable_local_script_checks',
    description: 'Allow script checks from configuration files.',
    schema: z.boolean(),
    default: false,
    reload: 'live',
  }),
  appliedChecks: combined({
    key: 'applied_checks',
    reload: 'restart',
    from: block(
      'applied_checks',
      '`rollcall apply` stores checks on the servers, which distribute them to the hosts. The keys in this block limit what such checks may do on this host, for example whether they may run programs.',
      {
        enabled: value({
          key: 'applied_checks.enabled',
          description:
            'With false, this host runs no checks from `rollcall apply`: neither checks of the host itself (fleet checks), nor checks of websites and devices (targets).',
          schema: z.boolean(),
          default: defaultAppliedPolicy.enabled,
        }),
        allow: value({
          key: 'applied_checks.allow',
          description:
            'What checks and, on a server, receivers from `rollcall apply` may do on this host beyond the default, such as running programs (`programs`) or reading environment variables (`env`). `file:/FOLDER` limits `file` to that folder. By default, the list is empty. If you allow `programs` or `docker`, every token with `operator:write` can run programs on this host.',
          schema: z.array(
            z.union(
              [z.enum(appliedRights), z.string().regex(folderRight)],
              `must be one of ${appliedRights.join(', ')}, or file:/FOLDER`,
            ),
          ),
          convert: (rights): readonly string[] => [...new Set(rights)].sort(),
        }),
      },
    ),
  }),
  hostRoot: setting({
    key: 'host_root',
    description:
      "Where the host's `/` is mounted in the agent's container, such as `/host`. Checks then examine the host. Default: the variable `ROLLCALL_HOST_ROOT`.",
    schema: z.string().regex(/^(?:\/|(?:\/\.?\w[\w.-]*)+\/?)$/, 'must be an absolute path, such as /host'),
    convert: (_, { tree }) => hostRootIn(tree),
    reload: 'restart',
  }),
  checkOutputBytesMax: setting({
    key: 'check_output_max_size',
    description: 'Maximum size of the output that the agent keeps from one run of a check, in bytes.',
    schema: integer(1, 1_048_576),
    // Same default as Consul.
    default: 4096,
    reload: 'live',
  }),
  /** Status that Consul's API reports for a check without a result. */
  pendingStatus: setting({
    key: 'pending_status',
    description: "Status that Consul's API shows for a check that has no result yet.",
    schema: z.enum(['passing', 'warning', 'critical']),
    default: 'critical',
    reload: 'live',
  }),
  discardCheckOutput: setting({
    key: 'discard_check_output',
    description: 'Do not store the output of checks.',
    schema: z.boolean(),
    default: false,
    reload: 'live',
  }),
};
