/**
 * Loads the cluster's certificate authority (CA) on a server that was set up with `rollcall init` or
 * `rollcall enroll`.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { hashSecret } from '../../../proto/acl/secret.ts';
import { fingerprintOf, type Role } from '../../../proto/enrollment/join-token.ts';
import { ExpectedError, messageOf } from '../../../proto/errors.ts';
import { loadSafely } from '../../../proto/runtime/open-files.ts';
import type { EnrollingHost, InitialEnrollment } from '../../../proto/schema/rpc/enrollment.ts';
import type { Authority } from '../../../server/authority.ts';
import type { AgentConfig } from '../../config/agent-config.ts';
import { filesIn } from '../../config/enrollment-paths.ts';

/** The roles for which `rollcall init` makes join tokens. */
export type InitialRole = Exclude<Role, 'remote'>;

/**
 * Content of `init.json`. It has the secrets of the first join tokens, so that `rollcall init` can print them
 * again.
 */
export interface InitFile {
  readonly host: EnrollingHost;
  readonly datacenter: string;
  readonly joinSecrets: Readonly<Record<InitialRole, string>>;
  /** When the first join tokens expire, in Unix milliseconds. */
  readonly expiresWallMs: number;
}

/**
 * Number of hosts that can use the join token for servers that `rollcall init` prints. It is enough for a
 * cluster of five servers.
 */
export const initialServerUses = 4;

/**
 * Loads the CA from the enrollment directory. `config.enrollment` must be set. Rejects with BAD_REQUEST,
 * naming the file that cannot be used.
 */
export async function loadAuthority(
  config: Pick<AgentConfig, 'enrollment' | 'datacenter'>,
): Promise<Authority> {
  const { datacenter } = config;
  const { directory, certificateTtlMs } = config.enrollment!;
  const files = filesIn(directory);
  const [ca, cert] = await read(files.ca, (text) => [text, new X509Certificate(text)] as const);
  const [caKey, key] = await read(files.caKey, (text) => {
    const parsed = createPrivateKey(text);
    if (!cert.checkPrivateKey(parsed)) throw new Error(`it is not the key of ${files.ca}`);
    return [text, parsed] as const;
  });
  const initial = await read(files.init, (text) => initialOf(JSON.parse(text), ca)).catch(
    (error: ExpectedError) => {
      if ((error.cause as NodeJS.ErrnoException).code === 'ENOENT') return null;
      throw error;
    },
  );
  return {
    ca,
    caKey,
    datacenter,
    certificateTtlMs,
    initial,
    async issue({ node, role, publicKey, services, site }) {
      const { issueNodeCertificate } = await loadSafely(() => import('../../link/enrollment/x509.ts'));
      return issueNodeCertificate(
        { cert, key },
        { node, role, publicKey, services, site, datacenter, ttlMs: certificateTtlMs },
      );
    },
  };
}

function initialOf({ host, joinSecrets, expiresWallMs }: InitFile, ca: string): InitialEnrollment {
  const tokenFor = (role: InitialRole, usesMax: number | null) => {
    return {
      secretHash: hashSecret(joinSecrets[role]),
      role,
      usesMax,
      expiresWallMs,
      description: 'rollcall init',
    };
  };
  return {
    host,
    caFingerprint: fingerprintOf(ca),
    joinTokens: [tokenFor('server', initialServerUses), tokenFor('client', null)],
  };
}

async function read<T>(path: string, parse: (text: string) => T): Promise<T> {
  try {
    return parse(await readFile(path, 'utf8'));
  } catch (error) {
    const text = `enrollment: ${path}: ${messageOf(error)}. A server needs this file: enroll it with a token from \`rollcall join-token create --role server\``;
    throw new ExpectedError('BAD_REQUEST', text, { cause: error });
  }
}
