/** One-line error messages with advice, for errors that keep the agent from starting. */
import { ExpectedError, isExpected, messageOf } from '../proto/errors.ts';
import { formatAddress } from '../proto/parse/address.ts';
import type { Endpoint } from '../proto/runtime/host.ts';

/** Advice for each Node.js error code that opening a port can cause. */
export const listenAdvice: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use by another program: stop it, or choose another port',
  EADDRNOTAVAIL: 'this host does not have the address: choose another one',
  EACCES: 'not allowed; ports below 1024 need privileges',
  EINVAL: 'invalid address; an IPv6 link-local address needs its interface, for example fe80::1%eth0',
};

/**
 * Converts a known error from opening a port into a one-line error with advice. `key` is the port's
 * configuration key. Other errors are returned unchanged.
 */
export function listenError(what: string, key: string, at: Endpoint, error: unknown): unknown {
  const code = (error as { code?: unknown } | null)?.code;
  const known = typeof code === 'string' ? listenAdvice[code] : undefined;
  if (known === undefined) return error;
  const text = `cannot listen for ${what} on ${formatAddress(at)} (${key}): ${known}`;
  return new ExpectedError('CANNOT_LISTEN', text, { cause: error });
}

/** The error with which an agent stops when another agent already has its node name. */
export class NameTakenError extends Error {}

/**
 * Whether the agent stops because another agent has its node name or id. Such an exit must not be reported as
 * a failure, because that name or id belongs to a healthy agent.
 */
export function isIdentityConflict(failure: unknown): boolean {
  return failure instanceof NameTakenError || isExpected(failure, 'NODE_ID_IN_USE');
}

/** Whether a one-line message is enough for this error. It is false for bugs, which need a stack trace. */
export function isUserError(error: unknown): error is Error {
  return error instanceof ExpectedError || (error instanceof Error && error.name === 'ListenError');
}

export function oneLine(error: unknown): string {
  return messageOf(error).replace(/\s*\n\s*/g, ' ');
}
