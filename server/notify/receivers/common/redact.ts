/** Removes secrets of the configuration from answers: some servers repeat the path of a request, which is often a token. */
import type { ReceiverConfig } from '../../../../proto/schema/notify/receivers.ts';

/** Shorter parts also occur in normal words. */
const secretCharsMin = 6;
const secretKeys = /^(?:secret|password|token|routing_key)$/;

/** Passwords, tokens, and the parts of URLs that may be one. */
export function secretsOf(config: ReceiverConfig): readonly string[] {
  const secrets = Object.entries(config).flatMap(([key, value]) => {
    if (secretKeys.test(key)) return [String(value)];
    if (key === 'headers') return secretHeaders(value as Record<string, string>);
    if (key === 'url' || key === 'urls') return [value as string | string[]].flat().flatMap(partsOfUrl);
    return [];
  });
  return secrets.filter((secret) => secret.length >= secretCharsMin).toSorted((a, b) => b.length - a.length);
}

/** Of `Bearer TOKEN`, a server may repeat the token alone. */
function secretHeaders(headers: Readonly<Record<string, string>>): string[] {
  return Object.entries(headers)
    .filter(([name]) => /auth|token|key|secret|cookie/i.test(name))
    .flatMap(([, value]) => value.split(/\s+/));
}

function partsOfUrl(text: string): string[] {
  const { username, password, pathname, search } = new URL(text);
  // Lower-case words such as "services" are not secret.
  const parts = `${pathname}${search}`.split(/[/?&=]/).filter((part) => !/^[a-z_-]*$/.test(part));
  return parts.length === 0 ? [username, password] : [username, password, pathname, ...parts];
}

export function redact(text: string, secrets: readonly string[]): string {
  return secrets.reduce((rest, secret) => rest.replaceAll(secret, '(hidden)'), text);
}
