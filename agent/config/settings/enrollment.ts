/** The `enrollment` block, which `rollcall init` and `rollcall enroll` write. */
import { resolve as resolvePath } from 'node:path';
import * as z from 'zod';
import { parseDuration } from '../../../proto/time/duration.ts';
import type { Problems } from '../problems.ts';
import { block, combined, value } from '../setting.ts';
import { placeOfKey, plainAt, type SourceObject, valueAt } from '../sources/source-tree.ts';
import { resolveTls } from './tls.ts';
import { duration, toMs } from './value-types.ts';

const ttlMsMax = 366 * 24 * 3_600_000;

export const enrollmentSettings = {
  /**
   * The enrollment settings. Null if this host was not enrolled, in which case the agent does not renew its
   * certificate.
   */
  enrollment: combined({
    key: 'enrollment',
    from: block(
      'enrollment',
      'Settings for the keys and the TLS certificate of this host, in a cluster that was set up with `rollcall init`. `rollcall init` and `rollcall enroll` write this block for you.',
      {
        directory: value({
          key: 'enrollment.directory',
          description:
            'Folder in which `rollcall init` or `rollcall enroll` has stored the keys of this host. If this key is set, the agent renews its own certificate, and a server also lets new hosts enroll.',
          schema: z.string().min(1),
        }),
        certificateTtlMs: value({
          key: 'enrollment.certificate_ttl',
          description:
            'Lifetime of the certificates that this server signs. An agent renews its certificate after a third of the lifetime, which is 30 days by default.',
          schema: duration(10_000, '10s').refine((text) => {
            const parsed = parseDuration(text);
            return !parsed.ok || parsed.ms <= ttlMsMax;
          }, 'must be at most 8784h (366 days)'),
          default: '2160h',
          convert: toMs,
        }),
        allowGossipMembers: value({
          key: 'enrollment.allow_gossip_members',
          description:
            'Lets members that have only the gossip key, such as agents of Consul or Serf, become nodes of the catalog. Any host with that key can then invent nodes and their failures. Set it on all servers.',
          schema: z.boolean(),
          default: false,
        }),
      },
    ),
    convert: ({ directory, certificateTtlMs, allowGossipMembers }, { folder }) =>
      directory === undefined
        ? null
        : {
            directory: resolvePath(folder, directory),
            certificateTtlMs,
            ...(allowGossipMembers && { allowGossipMembers }),
          },
    reload: 'restart',
  }),
};

/**
 * Reports an error if a host that was enrolled with a join token lacks gossip encryption, ACLs or verified
 * TLS, because enrollment relies on all three. Do not call it when only some of the configuration files are
 * validated.
 */
export function checkEnrollment(tree: SourceObject, problems: Problems): void {
  const path = ['enrollment', 'directory'];
  if (valueAt(tree, path) === undefined) return;
  const tls = resolveTls(tree, '/');
  const needs = {
    // A remote agent never gets the gossip key.
    encrypt: (valueAt(tree, ['encrypt']) ?? valueAt(tree, ['remote', 'urls'])) !== undefined,
    'acl.enabled': plainAt(tree, ['acl', 'enabled']) === true,
    'tls.internal_rpc with cert_file, verify_incoming and verify_server_hostname':
      tls !== null && tls.certFile !== '' && tls.verifyIncoming && tls.verifyServerHostname,
  };
  const missing = Object.entries(needs).flatMap(([what, isThere]) => (isThere ? [] : [what]));
  if (missing.length === 0) return;
  const message = `needs ${missing.join(' and ')}; if the files of this folder are lost, run \`rollcall enroll\` again`;
  problems.error(placeOfKey(tree, path), path, message);
}
