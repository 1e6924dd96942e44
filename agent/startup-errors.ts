/** Error messages of one line with advice, for errors that prevent the start. */
import { ExpectedError, isExpected, messageOf } from '../proto/errors.ts';
import type { Endpoint } from '../proto/host.ts';
import { formatAddress } from '../proto/text/address.ts';

/** Explains errors of Node.js by their code. */
export const listenAdvice: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use by another program: stop it, or choose another port',
  EADDRNOTAVAIL: 'this host does not have the address: choose another one',
  EACCES: 'not allowed; ports below 1024 need privileges',
  EINVAL: 'invalid address; an IPv6 link-local address needs its interface, for example fe80::1%eth0',
};

/** `key` is the configuration key of the port. Returns other errors unchanged. */
export function listenError(what: string, key: string, at: Endpoint, error: unknown): unknown {
  const code = (error as { code?: unknown } | null)?.code;
  const known = typeof code === 'string' ? listenAdvice[code] : undefined;
  if (known === undefined) return error;
  const text = `cannot listen for ${what} on ${formatAddress(at)} (${key}): ${known}`;
  return new ExpectedError('CANNOT_LISTEN', text, { cause: error });
}

/** Another agent has the node name of this one. */
export class NameTakenError extends Error {}

/** Then the name or the id belongs to an agent that has not failed. */
export function isIdentityConflict(failure: unknown): boolean {
  return failure instanceof NameTakenError || isExpected(failure, 'NODE_ID_IN_USE');
}

/** False for bugs, which need a stack trace. */
export function isUserError(error: unknown): error is Error {
  return error instanceof ExpectedError || (error instanceof Error && error.name === 'ListenError');
}

export function oneLine(error: unknown): string {
  return messageOf(error).replace(/\s*\n\s*/g, ' ');
}
