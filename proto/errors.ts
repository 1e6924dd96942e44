/** All expected errors with code, message and HTTP status, as in Consul. Bugs throw other errors. */

const errors = {
  NO_LEADER: { status: 500, text: 'No cluster leader' },
  NO_SERVERS: { status: 500, text: 'No known Consul servers' },
  /**
   * This server is not the leader. `forwardToLeader` catches this error and sends the request to the leader.
   */
  NOT_LEADER: { status: 500, text: 'node is not the leader' },
  /** The write may or may not have been applied. Retry with the same idempotency key. */
  OUTCOME_UNKNOWN: { status: 500, text: 'leadership lost while committing log' },
  TIMEOUT: { status: 500, text: 'rpc error: deadline exceeded' },
  CONNECTION_LOST: { status: 500, text: 'rpc error: connection lost' },
  CANNOT_WRITE: { status: 500, text: 'this server cannot write to its disk' },
  TOO_LARGE: { status: 413, text: 'Request body too large' },
  STORE_FULL: { status: 507, text: 'the key/value store is full' },
  BUSY: { status: 503, text: 'too many requests are waiting' },
  /** A read was rejected because it waited too long for CPU time or memory. Writes are not affected. */
  TOO_MANY_READS: { status: 429, text: 'too many large reads are waiting: try again later' },
  /**
   * A write exceeded a rate limit and was not applied. `data.retryAfterMs` says when the next write can
   * succeed.
   */
  RATE_LIMITED: { status: 429, text: 'too many writes for this node, token or cron job' },
  NODE_FULL: { status: 507, text: 'the node has reached its limit for services and checks' },
  BAD_REQUEST: { status: 400, text: 'Bad request' },
  /** The request needs gossip, and the agent is a remote agent. */
  NO_GOSSIP: {
    status: 400,
    text: 'a remote agent does not gossip: send this request to a server or a client agent',
  },
  PERMISSION_DENIED: { status: 403, text: 'Permission denied' },
  /** No ACL token has this secret, or the token has expired. */
  TOKEN_UNKNOWN: { status: 403, text: 'ACL not found' },
  NOT_FOUND: { status: 404, text: 'not found' },
  /** A server has asked the agent of a node, which has answered with an error or with invalid data. */
  AGENT_ERROR: { status: 502, text: 'the agent of the node answered with an error' },
  NAME_TAKEN: { status: 500, text: 'the node name is in use by another agent' },
  NODE_ID_IN_USE: { status: 500, text: 'another running agent has the same node id' },
  NODE_REMOVED: { status: 500, text: 'the node was removed, and its certificate is revoked' },
  FOREIGN_CLUSTER: { status: 500, text: 'the other side belongs to another cluster' },
  PROTOCOL: { status: 500, text: 'the other side does not speak our protocol' },
  /** The data directory or the cluster needs a newer version of rollcall, or is too old for this one. */
  VERSION_TOO_OLD: { status: 500, text: 'this version of rollcall is too old' },
  OFFSET_TRIMMED: { status: 410, text: 'the log no longer holds this offset' },
  OFFSET_FUTURE: { status: 400, text: 'the offset is after the last event' },
  INDEX_CHANGED: { status: 409, text: 'the value was changed in the meantime' },
  QUORUM: { status: 500, text: 'refused: the quorum would be lost' },
  DISK_DAMAGED: { status: 500, text: 'data folder is damaged' },
  DISK_FOREIGN: { status: 500, text: 'data folder belongs to another cluster or node' },
  /** The disk of a server was restored, and its Raft log cannot be reconciled with that of the cluster. */
  DISK_OUTDATED: { status: 500, text: 'data folder is from an old image or backup' },
  DISK_IN_USE: { status: 500, text: 'data folder is in use by another process' },
  /** The remote side hit a bug and has logged it. The request may or may not have been executed. */
  INTERNAL: { status: 500, text: 'internal error' },
  CANNOT_LISTEN: { status: 500, text: 'cannot listen' },
  STOPPING: { status: 500, text: 'agent is stopping' },
} as const;

export type ErrorCode = keyof typeof errors;

/** The header of an HTTP response that has the code of its error. */
export const errorCodeHeader = 'X-Rollcall-Error';

export const errorCodes = Object.keys(errors) as ErrorCode[];

/** An error that can happen in a healthy program. `detail` says what failed, where, and what to do. */
export class ExpectedError extends Error {
  override readonly name = 'ExpectedError';
  readonly code: ErrorCode;
  /** Status of the HTTP response. */
  readonly status: number;
  /**
   * Extra data that depends on the code. For example, NOT_LEADER carries the address of the leader, if known.
   */
  readonly data: unknown;

  constructor(
    code: ErrorCode,
    detail?: string,
    options?: { cause?: unknown; data?: unknown; status?: number },
  ) {
    super(detail ?? errors[code].text, options?.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.status = options?.status ?? errors[code].status;
    this.data = options?.data ?? null;
  }
}

export function isExpected(error: unknown, code?: ErrorCode): error is ExpectedError {
  return error instanceof ExpectedError && (code === undefined || error.code === code);
}

/** The milliseconds after which a refused request can succeed; null if the error does not say. */
export function retryAfterMsOf({ data }: ExpectedError): number | null {
  const ms = (data as { retryAfterMs?: unknown } | null)?.retryAfterMs;
  return typeof ms === 'number' ? ms : null;
}

/** The number of EDQUOT on Linux and on macOS. Node.js has no name for it, and says "Unknown system error". */
const quotaErrnos: readonly unknown[] = [-122, -69];

/** Returns the code of an error of the operating system, such as `ENOSPC`, or ''. */
export function systemCodeOf(error: unknown): string {
  const { code, errno } = Object(error);
  if (quotaErrnos.includes(errno)) return 'EDQUOT';
  return typeof code === 'string' ? code : '';
}

/** Says so if a write has failed for lack of space. Returns undefined for other errors. */
export function fullDiskText(error: unknown): string | undefined {
  const code = systemCodeOf(error);
  if (code === 'EDQUOT') return 'the disk quota is used up';
  // Linux also reports its limit of file watchers as ENOSPC.
  return code === 'ENOSPC' && Object(error).syscall !== 'watch' ? 'the disk is full' : undefined;
}

/** Message of any thrown value. A full disk is named as such, whichever call has noticed it. */
export function messageOf(error: unknown): string {
  const fullDisk = fullDiskText(error);
  if (fullDisk !== undefined) return fullDisk;
  return error instanceof Error ? error.message : String(error);
}
