/** What servers, commands and the web page share about single sign-on. */

/** The name of the auth method that `rollcall sso set` creates. */
export const ssoMethodName = 'sso';

/** Where the provider sends the browser after a sign-in, below `notify.page_url`. The path is Consul's. */
export const callbackPath = '/ui/oidc/callback';

/** Only ASCII letters are changed, because `toLowerCase` turns some other characters into ASCII letters. */
export function normalizeEmail(address: string): string {
  return address.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}

/** Returns the selector of a binding rule for `group:NAME` or `email:ADDRESS`, or null for any other text. */
export function selectorOf(match: string): string | null {
  const [, group, email] = /^(?:group:(.+)|email:([^\s@*]+@[^\s@*]+))$/.exec(match) ?? [];
  if (group !== undefined) return `list.groups contains ${JSON.stringify(group)}`;
  return email === undefined ? null : `value.email == ${JSON.stringify(normalizeEmail(email))}`;
}

/** Whether nobody on the network can read a request to this URL: it has HTTPS or a loopback address. */
export function isSecureUrl({ protocol, hostname }: URL): boolean {
  if (protocol === 'https:') return true;
  return protocol === 'http:' && /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
}
