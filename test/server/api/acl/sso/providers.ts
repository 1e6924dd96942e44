/** A real OpenID Connect provider for tests. It accepts any password. */
import type { RequestListener } from 'node:http';
import Provider from 'oidc-provider';
import { httpServer } from '../../../../checks/host/servers.ts';

export const clientSecret = 'the_client-secret.42';

const people: Readonly<Record<string, object>> = {
  ada: { name: 'Ada Lovelace', groups: ['staff', 'ops'] },
  eve: { name: 'Eve', groups: ['sales', 'interns'] },
};

/** `closeServers` stops the provider. While `intercept` is set, it gets the requests first. */
export async function startProvider(redirectUri: string) {
  const control = {
    issuer: '',
    intercept: null as ((...args: Parameters<RequestListener>) => unknown) | null,
  };
  const port = await httpServer(
    (request, response) => control.intercept?.(request, response) || serve(request, response),
  );
  control.issuer = `http://127.0.0.1:${port}`;
  const serve: RequestListener = new Provider(control.issuer, {
    clients: [{ client_id: 'rollcall', client_secret: clientSecret, redirect_uris: [redirectUri] }],
    claims: { profile: ['name'], email: ['email', 'email_verified'], groups: ['groups'] },
    findAccount: (_, sub) => ({
      accountId: sub,
      claims: () => ({ sub, email: `${sub}@example.com`, email_verified: true, ...people[sub] }),
    }),
  }).callback();
  return control;
}

/** Fills in the provider's two forms without a browser, and returns the query of its redirect. */
export async function signInAs(login: string, authUrl: string): Promise<string> {
  const cookies = new Map<string, string>();
  const prompts = ['login', 'consent'];
  let url = new URL(authUrl);
  while (url.origin === new URL(authUrl).origin) {
    const form = url.pathname.startsWith('/interaction/') && {
      method: 'POST',
      body: new URLSearchParams({ prompt: prompts.shift()!, login, password: 'x' }),
    };
    const response = await fetch(url, {
      ...form,
      redirect: 'manual',
      headers: { cookie: [...cookies.values()].join('; ') },
    });
    for (const cookie of response.headers.getSetCookie())
      cookies.set(cookie.split('=')[0]!, cookie.split(';')[0]!);
    const text = await response.text();
    if (!response.headers.has('location')) throw new Error(text);
    url = new URL(response.headers.get('location')!, url);
  }
  return url.search;
}
