/** The causes that an agent can give for a result that is not passing, and what each of them means. */

interface CauseFacts {
  /** Whether the result is about a request over the network. */
  readonly isNetwork?: true;
  /** Whether the answer is missing or wrong, so that the checked program does not work. */
  readonly meansDown?: true;
}

const unanswered: CauseFacts = { isNetwork: true, meansDown: true };

export const checkCauseKinds = {
  /** Nothing came back before the timeout, or there is no route. */
  'no-answer': unanswered,
  /** A name server has answered that the name has no such record. */
  'name-not-found': unanswered,
  /** The name could not be looked up, for example because the name servers have failed. */
  'lookup-failed': unanswered,
  /** The connection was refused or broken off, or its protocol was violated. */
  'connection-failed': unanswered,
  /** The answer is an error, or lacks the expected content. */
  'wrong-answer': { isNetwork: true, meansDown: true },
  /**
   * The other side works, but is slow, fails now and then, or reports a value that is not wanted. Every failure
   * of an `snmp` check except silence has this kind too.
   */
  'poor-answer': { isNetwork: true },
  /** A `tls` check has found a certificate that is not trusted or expires soon. */
  certificate: { isNetwork: true },
  /** No program listens at the port of a `listening` check. */
  'not-listening': { meansDown: true },
  /** The check that an alias follows has a cause with `meansDown`. */
  'aliased-down': { meansDown: true },
  /** A systemd unit that a pattern has found is in the state `failed`. */
  'unit-failed': {},
  /** Such a unit has a problem in any other state. */
  'unit-problem': {},
  /** The program of a script check could not be started. */
  'not-started': {},
  /** Anything else, such as a full disk or the exit code of a script. */
  other: {},
} satisfies Record<string, CauseFacts>;

export type CheckCauseKind = keyof typeof checkCauseKinds;

export function isCheckCause<Cause extends { readonly kind: string }>(
  cause: Cause | undefined,
): cause is Extract<Cause, { readonly kind: CheckCauseKind }> {
  return cause !== undefined && Object.hasOwn(checkCauseKinds, cause.kind);
}

/** Returns no facts for a cause that the servers have given, or for one with `isOpaque`. */
export function factsOfCause(
  cause: { readonly kind: string; readonly isOpaque?: boolean | undefined } | undefined,
): CauseFacts {
  return (!cause?.isOpaque && checkCauseKinds[cause?.kind as CheckCauseKind]) || {};
}

/** Other programs decide the results of these check types, or rollcall copies them from another check. */
const foreignTypes: ReadonlySet<string> = new Set([
  '',
  'script',
  'docker',
  'ttl',
  'alias',
  'cron',
  'refused',
]);

/** Whether rollcall knows what a check of this type finds. A script can mean anything by its exit code. */
export function hasFindings(type: string): boolean {
  return !foreignTypes.has(type);
}

/** The most findings that one result names. */
export const findingsMax = 20;

/** Returns what a result has found. A result that names no findings has one: its kind. */
export function findingsOf(cause: {
  readonly kind: string;
  readonly findings?: readonly string[] | undefined;
}): readonly string[] {
  return cause.findings ?? [cause.kind];
}
