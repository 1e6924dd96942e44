/** Explains the errors of openid-client, whose own messages name neither the values nor the causes. */
import type { OidcSettings } from '../../../../proto/schema/acl.ts';
import { redactor } from '../../../../proto/secrets/redact.ts';

/** The fields that an error of the library, or one of its causes, may have. */
interface Failure {
  readonly message?: string;
  readonly status?: number;
  readonly error?: string;
  readonly error_description?: string;
  readonly attribute?: string;
  readonly body?: { readonly issuer?: string };
  readonly cause?: unknown;
}

/** A request got no response, or a status of 500 or more. */
export class ProviderDown extends Error {}

function causesOf(error: unknown): Failure[] {
  const causes: Failure[] = [];
  for (let at = error; at instanceof Object && causes.length < 5; at = (at as Failure).cause)
    causes.push(at as Failure);
  return causes;
}

export function isProviderDown(error: unknown): boolean {
  return causesOf(error).some((cause) => cause instanceof ProviderDown);
}

/** Whether the token endpoint has refused the client's credentials. Providers differ in how they say so. */
export function isClientRefused(error: unknown): boolean {
  return causesOf(error).some(({ status, error: code }) =>
    code === undefined ? status === 401 : code === 'invalid_client' || code === 'unauthorized_client',
  );
}

/** Returns the details for an administrator. They may name internal hosts, but never the client secret. */
export function describeFailure(error: unknown, { clientId, clientSecret }: OidcSettings): string {
  const causes = causesOf(error);
  const issuer = causes.find(({ attribute }) => attribute === 'issuer')?.body?.issuer;
  const parts = causes.flatMap(({ message, status, error: code, error_description }) => [
    code ?? message,
    error_description,
    status && `HTTP status ${status}`,
  ]);
  const text =
    issuer === undefined
      ? (causes.find((cause) => cause instanceof ProviderDown)?.message ??
        [...new Set(parts)].filter(Boolean).join(': '))
      : `it calls itself ${JSON.stringify(issuer)}, and --issuer must be exactly that`;
  const redact = redactor([clientSecret, `${clientId}:${clientSecret}`]);
  return redact(text).slice(0, 400);
}
