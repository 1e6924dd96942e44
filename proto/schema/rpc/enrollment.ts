/**
 * Join tokens, the enrollment of hosts, and the renewal of their certificates. Servers store only hashes of
 * secrets.
 */

import * as z from 'zod';
import type { Refusal, RejoinRefusal, RejoinRequest } from '../../enrollment/exchange.ts';
import { roles } from '../../enrollment/join-token.ts';
import { enrollmentRoutes } from '../../rpc/forwarded-routes.ts';
import { servicePatterns } from '../api/allowed-services.ts';
import type { ApiJoinToken } from '../api/join-tokens.ts';
import { rpcOfRoutes } from './forwarded.ts';
import { call } from './wire.ts';

const secretHash = z
  .string()
  .max(64)
  .regex(/^[0-9a-f]{64}$/);
const role = z.enum(roles);
const nodeName = z
  .string()
  .max(128)
  .regex(/^[A-Za-z0-9._-]{1,128}$/);
/** A site is a node, so its name follows the same rule. */
export const siteName = z
  .string()
  .max(128)
  .regex(/^[A-Za-z0-9._-]{1,128}$/, 'must be a node name: letters, digits, dots, dashes and underscores');
/** Patterns for node names. Each needs a letter or digit, because `*` would leave the choice to the host. */
export const nodePatterns = z
  .array(
    z
      .string()
      .max(128)
      .regex(
        /^(?=.*[A-Za-z0-9])[\w.*?-]+$/,
        'must be a node name, or a part of one with * or ?, such as till-*',
      ),
  )
  .min(1)
  .max(64);
/** SubjectPublicKeyInfo in base64. */
const publicKey = z.base64().max(256);

export const joinTokenMsMax = 366 * 24 * 3_600_000;

export const joinTokenDraft = z.object({
  secretHash,
  role,
  description: z.string().max(256),
  /** When the token expires, in Unix milliseconds. */
  expiresWallMs: z.number(),
  /** Maximum number of hosts that may enroll with the token, or null for no limit. */
  usesMax: z.int().positive().nullable(),
  /** The services that the hosts of this token may register. Default: any, or none for the role `remote`. */
  services: servicePatterns.optional(),
  /** The site of the hosts of this token. Only for the role `remote`. Default: none. */
  site: siteName.optional(),
  /** The names that the hosts of this token may take. Default: any. */
  nodes: nodePatterns.optional(),
  /** Whether a new host may take the name of a remote host of `site` that is not running. Default: no. */
  mayReplace: z.literal(true).optional(),
});
export type JoinTokenDraft = z.infer<typeof joinTokenDraft>;

export const joinTokenRow = joinTokenDraft.extend({
  uses: z.int().nonnegative(),
  isRevoked: z.boolean(),
  /** Decides how far a step of the servers' clock moves `expiresWallMs`. */
  createdWallMs: z.number(),
});
export type JoinTokenRow = Readonly<z.infer<typeof joinTokenRow>>;

export interface RevokedHosts {
  /** Names of the revoked hosts, at most `listedHostsMax` of them. */
  readonly revoked: readonly string[];
  readonly revokedCount: number;
  /**
   * Hosts that enrolled with the token but were not revoked, because they are servers in the Raft
   * configuration.
   */
  readonly servers: readonly string[];
}

/** Returns a schema with one value for each of a host's three ACL tokens: the agent, DNS and admin tokens. */
function perToken(value: z.ZodType<string>) {
  return z.object({ agent: value, dns: value, admin: value });
}

export const enrollingHost = z.object({
  node: nodeName,
  role,
  publicKey,
  /** Hashes of the secrets of the host's three ACL tokens. The host generates the secrets itself. */
  secretHashes: perToken(secretHash).refine((hashes) => new Set(Object.values(hashes)).size === 3),
});
export type EnrollingHost = z.infer<typeof enrollingHost>;

export const enrolledNode = enrollingHost.extend({
  accessorIds: perToken(z.guid().max(36)),
  /** ID of the join token that the host enrolled with, or '' for the first server and after a restore. */
  joinTokenId: z.string(),
  /**
   * Whether a new client agent or server may enroll under this node's name. This is the case after an agent
   * with `missing_after: never` has left. Until its name is taken, the node may still come back.
   */
  isReplaceable: z.boolean(),
  /** The services that the host may register. Default: any. A remote host always has a list. */
  services: servicePatterns.optional(),
  /** The site of a remote host. Default: none. */
  site: siteName.optional(),
  /** The patterns of the join token that allowed a remote host's name. Missing if the host chose it freely. */
  namePatterns: nodePatterns.optional(),
  /** Set by an upgrade for a remote host, which keeps the definitions that have the same mark. */
  predatesSecrecy: z.literal(true).exactOptional(),
});
export type EnrolledNode = Readonly<z.infer<typeof enrolledNode>>;

/**
 * The request that a host sends after the server's greeting. `clusterId` is the cluster ID in the host's data
 * directory, or '' if there is none.
 */
export const enrollmentRequest = z.object({
  host: enrollingHost.omit({ publicKey: true }),
  secret: z.string().max(64),
  clusterId: z.string().max(64),
  /** The gossip address that the host will advertise. */
  address: z.string().max(64).optional(),
  /**
   * Node ID of the agent that is already running on the host, possibly still under an older address. Missing
   * if no agent is running.
   */
  runningNodeId: z.string().max(64).optional(),
});
export type EnrollmentRequest = z.infer<typeof enrollmentRequest>;

export const rejoinRequest: z.ZodType<RejoinRequest> = z.object({
  rejoin: z.literal(true),
  address: z
    .string()
    .regex(/^[\w.:[\]]{1,64}$/)
    .optional(),
  clusterId: z.string().max(64),
  // Damaged hashes must not keep a host from rejoining, because they are rarely needed.
  secretHashes: enrollingHost.shape.secretHashes.optional().catch(undefined),
});

/** The data that `rollcall init` writes for the server to read at its first start. */
export interface InitialEnrollment {
  readonly host: EnrollingHost;
  readonly caFingerprint: string;
  readonly joinTokens: readonly JoinTokenDraft[];
}

const newJoinToken = joinTokenDraft
  .omit({ expiresWallMs: true })
  .extend({ ttlMs: z.int().positive().max(joinTokenMsMax).nullable() });

interface CreatedJoinToken {
  readonly token: ApiJoinToken;
  readonly caFingerprint: string;
  readonly servers: readonly string[];
}

export const enrollmentRpc = {
  ...rpcOfRoutes(enrollmentRoutes),
  /**
   * Creates a join token, which never expires with `ttlMs: null`. Returns the CA fingerprint and the addresses of
   * the servers, or for the role `remote` their URLs. The caller combines them with the secret into the token's
   * text. Rejects with BAD_REQUEST if the cluster does not use enrollment, if no server has such a URL, or if the
   * site has the name of another node.
   */
  'joinToken.createLimited': call(newJoinToken).returns<CreatedJoinToken>(),
  /** Returns the `remote.advertise_url` of the server that is asked, or null if it has none. */
  'server.remoteUrl': call(z.object({})).returns<{ url: string | null }>(),
  /**
   * Records the enrollment of a host. It is called by the server that the host has contacted. Repeating the
   * call changes nothing.
   */
  'enrollment.enroll': call(
    z.object({ host: enrollingHost, joinSecretHash: secretHash, clusterId: z.string().max(64) }),
  ).returns<{ refusal: Refusal | null } & Pick<EnrolledNode, 'services' | 'site'>>(),
  /**
   * Confirms that a node is still enrolled with this public key. A server calls this when a rejoining host
   * asks it for the gossip keys.
   */
  'enrollment.confirm': call(z.object({ node: nodeName, publicKey })).returns<{
    refusal: RejoinRefusal | null;
  }>(),
  /**
   * Enrolls a client agent again that has a valid certificate of the CA, but of which the servers have lost
   * the record. The calling server has verified the certificate, and has read `services` from it. Repeating
   * the call changes nothing.
   */
  'enrollment.readmit': call(
    z.object({ host: enrollingHost, services: servicePatterns.optional() }),
  ).returns<{ refusal: RejoinRefusal | null }>(),
  /** The same for a remote agent. `site` and `issuedWallMs` also come from its certificate. */
  'enrollment.readmitRemote': call(
    z.object({
      host: enrollingHost.extend({ role: z.literal('remote') }),
      services: servicePatterns,
      site: siteName.optional(),
      issuedWallMs: z.number(),
    }),
  ).returns<{ refusal: RejoinRefusal | null }>(),
  /**
   * Issues a new certificate, in PEM format, for the enrolled key of a client agent or remote agent. Rejects
   * with NOT_FOUND if the node is not enrolled.
   */
  'enrollment.renew': call(z.object({ node: nodeName })).returns<{ certificate: string }>(),
};
