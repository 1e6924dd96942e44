/** Single sign-on: sends the browser to the provider, and exchanges the provider's answer for a token. */
import { signal } from '@preact/signals';
import { callbackPath } from '../../../proto/acl/sso.ts';
import { ApiError, request, setToken, ssoKey, token } from './api.ts';
import { root } from './root.ts';

/** Only this tab knows the nonce, so nobody can sign it in to another account by sending a link. */
interface Attempt {
  readonly nonce: string;
  /** The view to open afterwards, such as `/ui/nodes/web-1`. */
  readonly view: string;
}

const attemptKey = `rollcall-sign-in${root}`;
/** Marks a visit from a person who has pressed "Sign in" at another address of the page. */
const continueHash = '#sign-in';
const ownCallback = location.origin + root + callbackPath;

/** Whether the token comes from a sign-in, and was not pasted. */
export const isSignedIn = token !== '' && localStorage.getItem(ssoKey) !== null;
/** '' without single sign-on, and while that is unknown. */
export const redirectUri = signal('');
export const isSigningIn = signal(false);
/** Why the last sign-in has failed, or ''. */
export const signInError = signal('');

export async function loadRedirectUri(): Promise<void> {
  redirectUri.value = (await request<{ RedirectURI: string }>('/v1/status/sso')).RedirectURI;
}

/** Continues a sign-in if the page's URL belongs to one. Call it after `startRouting`. */
export function resumeSignIn(): void {
  if (location.pathname === root + callbackPath) void runStep(finish);
  else if (location.hash === continueHash) {
    showView(currentView());
    void runStep(async () => {
      // A link must not replace a token that works.
      if (token !== '' && (await request('/v1/status/rights').catch(() => null)) !== null) return;
      await goToProvider();
    });
  }
}

export function signIn(): Promise<void> {
  return runStep(async () => {
    if (redirectUri.value === ownCallback) return goToProvider();
    // The browser keeps the nonce and the token for one origin, so the sign-in must begin where it will end.
    location.assign(redirectUri.value.slice(0, -callbackPath.length) + currentView() + continueHash);
  });
}

/** Forgets the token. The token of a sign-in is also deleted, if the servers can be reached. */
export async function logOut(): Promise<void> {
  if (isSignedIn) await request('/v1/acl/logout', { method: 'POST', timeoutMs: 8_000 }).catch(() => {});
  setToken('');
}

async function goToProvider(): Promise<void> {
  const nonce = crypto.getRandomValues(new Uint32Array(8)).join('-');
  const body = { ClientNonce: nonce };
  const { AuthURL } = await request<{ AuthURL: string }>('/v1/acl/oidc/auth-url', { method: 'POST', body });
  sessionStorage.setItem(attemptKey, JSON.stringify({ nonce, view: currentView() } satisfies Attempt));
  location.assign(AuthURL);
}

async function finish(): Promise<void> {
  const Query = location.search;
  const attempt: Attempt | null = JSON.parse(sessionStorage.getItem(attemptKey) ?? 'null');
  // Forget the code before it is sent, so that neither a reload nor the history can send it again.
  sessionStorage.removeItem(attemptKey);
  showView(attempt?.view ?? '/ui');
  if (attempt === null) {
    if (token === '') signInError.value = 'This sign-in was not started in this browser tab. Sign in again.';
    return;
  }
  const body = { ClientNonce: attempt.nonce, Query };
  const { SecretID } = await request<{ SecretID: string }>('/v1/acl/oidc/callback', { method: 'POST', body });
  setToken(SecretID, { isFromSignIn: true });
  // Keep showing "Signing in" until the page has been loaded again.
  await new Promise(() => {});
}

async function runStep(step: () => Promise<void>): Promise<void> {
  signInError.value = '';
  isSigningIn.value = true;
  try {
    await step();
  } catch (error) {
    signInError.value =
      error instanceof ApiError
        ? error.message.replace(/^Permission denied: /, '')
        : 'The agent does not respond.';
  }
  isSigningIn.value = false;
}

function currentView(): string {
  const url = new URL(location.href);
  url.searchParams.delete('login');
  return url.pathname.slice(root.length) + url.search;
}

function showView(view: string): void {
  history.replaceState(null, '', location.origin + root + view);
  dispatchEvent(new PopStateEvent('popstate'));
}
