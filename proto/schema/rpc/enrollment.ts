/** Join tokens, the enrollment of hosts, and the renewal of their certificates. Servers store only hashes of secrets. */
import { z } from 'zod';
import type { Refusal, RejoinRefusal, RejoinRequest } from '../../enrollment/exchange.ts';
import { roles } from '../../enrollment/join-token.ts';
import { call, noParams } from './wire.ts';

const secretHash = z
  .string()
  .max(64)
  .regex(/^[0-9a-f]{64}$/);
const role = z.enum(roles);
const nodeName = z
  .string()
  .max(128)
  .regex(/^[A-Za-z0-9._-]{1,128}$/);
/** SubjectPublicKeyInfo in base64. */
const publicKey = z.base64().max(256);

export const joinTokenMsMax = 366 * 24 * 3_600_000;

export const joinTokenDraft = z.object({
  secretHash,
  role,
  description: z.string().max(256),
  /** Unix milliseconds. */
  expiresWallMs: z.number(),
  /** Null: any number of hosts. */
  usesMax: z.int().positive().nullable(),
});
export type JoinTokenDraft = z.infer<typeof joinTokenDraft>;

export const joinTokenRow = joinTokenDraft.extend({ uses: z.int().nonnegative(), isRevoked: z.boolean() });
export type JoinTokenRow = Readonly<z.infer<typeof joinTokenRow>>;

export interface ListedJoinToken extends Omit<JoinTokenRow, 'secretHash' | 'isRevoked'> {
  readonly id: string;
  readonly state: 'valid' | 'expired' | 'used' | 'revoked';
  /** The hosts that are enrolled with it: at most `listedHostsMax`, first those that the catalog does not have. */
  readonly hosts: ReadonlyArray<{ readonly node: string; readonly isInCatalog: boolean }>;
  readonly hostCount: number;
}

export const listedHostsMax = 100;

export interface RevokedHosts {
  /** At most `listedHostsMax` names. */
  readonly revoked: readonly string[];
  readonly revokedCount: number;
  /** Hosts of the token that were not revoked, because they are in the Raft configuration. */
  readonly servers: readonly string[];
}

/** One value for each token of a host: those of its agent, of DNS, and of its administrator. */
function perToken(value: z.ZodType<string>) {
  return z.object({ agent: value, dns: value, admin: value });
}

export const enrollingHost = z.object({
  node: nodeName,
  role,
  publicKey,
  /** The host has generated the secrets. */
  secretHashes: perToken(secretHash).refine((hashes) => new Set(Object.values(hashes)).size === 3),
});
export type EnrollingHost = z.infer<typeof enrollingHost>;

export const enrolledNode = enrollingHost.extend({
  accessorIds: perToken(z.guid().max(36)),
  /** '' for the first server. */
  joinTokenId: z.string(),
  /** The node has left with `missing_after: never`. It may come back, unless another host takes its name first. */
  isReplaceable: z.boolean(),
});
export type EnrolledNode = Readonly<z.infer<typeof enrolledNode>>;

/** What a host sends after the greeting. `clusterId` is that of its data directory, or ''. */
export const enrollmentRequest = z.object({
  host: enrollingHost.omit({ publicKey: true }),
  secret: z.string().max(64),
  clusterId: z.string().max(64),
  /** The gossip address that the host will advertise. */
  address: z.string().max(64).optional(),
  /** The node id of the agent that runs on the host, perhaps still with an older address. Missing if none runs. */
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
});

/** What `rollcall init` leaves for the first start of the server. */
export interface InitialEnrollment {
  readonly host: EnrollingHost;
  readonly caFingerprint: string;
  readonly joinTokens: readonly JoinTokenDraft[];
}

export const enrollmentRpc = {
  /** Returns what the text of the token needs besides the secret. Rejects with BAD_REQUEST in a cluster without enrollment. */
  'joinToken.create': call(
    joinTokenDraft.omit({ expiresWallMs: true }).extend({ ttlMs: z.int().positive().max(joinTokenMsMax) }),
  ).returns<{ token: ListedJoinToken; caFingerprint: string; servers: readonly string[] }>(),
  'joinToken.list': call(noParams).returns<{ tokens: readonly ListedJoinToken[] }>(),
  /** `withHosts` also revokes the hosts that have enrolled with it. Rejects with NOT_FOUND. */
  'joinToken.revoke': call(
    z.object({ id: z.string().max(64), withHosts: z.boolean().optional() }),
  ).returns<RevokedHosts>(),
  /** From the server that the host has called. A repetition changes nothing. */
  'enrollment.enroll': call(
    z.object({ host: enrollingHost, joinSecretHash: secretHash, clusterId: z.string().max(64) }),
  ).returns<{ refusal: Refusal | null }>(),
  /** From a server that a host has asked for the gossip keys: whether the node is still enrolled with this key. */
  'enrollment.confirm': call(z.object({ node: nodeName, publicKey })).returns<{
    refusal: RejoinRefusal | null;
  }>(),
  /** A new certificate, as PEM, for the enrolled key of a client agent. Rejects with NOT_FOUND. */
  'enrollment.renew': call(z.object({ node: nodeName })).returns<{ certificate: string }>(),
};
