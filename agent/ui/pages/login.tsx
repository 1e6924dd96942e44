/** Offers single sign-on, or asks for an ACL token. The requested page opens afterwards. */
import { useEffect, useState } from 'preact/hooks';
import { createTokenCommand } from '../../../proto/acl/refusal-advice.ts';
import { isReadOnly, isToken, isTokenUnknown, setToken, token } from '../data/api.ts';
import { hasData, isUnreadable } from '../data/live.ts';
import {
  isSignedIn,
  isSigningIn,
  loadRedirectUri,
  redirectUri,
  signIn,
  signInError,
} from '../data/sign-in.ts';
import { heardWallMs } from '../data/status.ts';
import { LogoutButton } from '../parts/token-form.tsx';
import { setQuery } from '../route.ts';

export function Login() {
  // Ask again with each status, because no server may have been reachable the first time.
  useEffect(() => void loadRedirectUri().catch(() => {}), [heardWallMs.value]);
  const hasSso = redirectUri.value !== '' || isSigningIn.value;
  return (
    <div class={hasSso ? 'login sso' : 'login'}>
      <h1 tabIndex={-1}>{hasSso ? 'Welcome to rollcall' : 'Log in'}</h1>
      {!isSigningIn.value && <Reason />}
      {hasSso && (
        <>
          <p>Use your company account.</p>
          <button type="button" disabled={isSigningIn.value} onClick={signIn}>
            {isSigningIn.value ? 'Signing in …' : 'Sign in'}
          </button>
          <p class="quiet">Or log in with a token.</p>
        </>
      )}
      <TokenLogin hasSso={hasSso} />
    </div>
  );
}

/** Says why the last sign-in or the current token does not work. */
function Reason() {
  if (signInError.value !== '') {
    return (
      <div class="banner bad" role="alert">
        <strong>The sign-in has failed.</strong>
        {signInError.value.split('\n').map((line) => (
          <p key={line}>{line}</p>
        ))}
        {hasData.value && (
          <button type="button" class="link" onClick={() => location.reload()}>
            Continue without signing in
          </button>
        )}
      </div>
    );
  }
  if (token === '' || !isUnreadable.value) return null;
  const expired = isSignedIn
    ? 'Your session has expired or was ended.'
    : 'Your token is unknown or has expired.';
  return (
    <p class="banner bad" role="alert">
      {isTokenUnknown.value ? expired : 'Your token may not read any host.'} <LogoutButton />
    </p>
  );
}

function TokenLogin({ hasSso }: { hasSso: boolean }) {
  const [isRefused, setRefused] = useState(false);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const given = String(new FormData(event.currentTarget as HTMLFormElement).get('token') ?? '').trim();
    // A browser cannot send such a header, which would look like an agent that does not respond.
    if (!isToken(given)) return setRefused(true);
    setQuery('login', '');
    setToken(given);
  };
  return (
    <form onSubmit={submit} onInput={() => setRefused(false)}>
      {isRefused && (
        <p class="banner bad" role="alert">
          This is no token: it has a quotation mark, a space or an invisible character. Copy it again.
        </p>
      )}
      <label>
        Token <input name="token" type="password" autocomplete="current-password" required />
      </label>
      <button type="submit">Log in</button>
      <p class="quiet">This browser keeps the token until you log out.</p>
      <details hidden={hasSso}>
        <summary>I have no token</summary>
        <p>
          Ask an administrator to add you under <b>People</b>, or to run this command on a server and send you
          the <code>SecretID</code>:
        </p>
        <pre class="output">
          {createTokenCommand} {isReadOnly.value ? '--viewer' : '--on-call'} --description YOUR_NAME
        </pre>
        <p>
          With <code>--on-call</code>, you may acknowledge and silence problems. With <code>--viewer</code>,
          you can change nothing.
        </p>
      </details>
    </form>
  );
}
