/** Asks for an ACL token, which all tabs of this browser then send. The requested page opens afterwards. */
import { createTokenCommand } from '../../../proto/acl/refusal-advice.ts';
import { isReadOnly, isTokenUnknown, setToken, token } from '../data/api.ts';
import { isUnreadable } from '../data/live.ts';
import { LogoutButton } from '../parts/token-form.tsx';
import { setQuery } from '../route.ts';

export function Login() {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    setQuery('login', '');
    setToken(String(new FormData(event.currentTarget as HTMLFormElement).get('token') ?? '').trim());
  };
  return (
    <form class="login" onSubmit={submit}>
      <h1 tabIndex={-1}>Log in</h1>
      {token !== '' && isUnreadable.value && (
        <p class="banner bad" role="alert">
          {isTokenUnknown.value
            ? 'Your token is unknown or has expired.'
            : 'Your token may not read any host.'}{' '}
          <LogoutButton />
        </p>
      )}
      <label>
        Token <input name="token" type="password" autocomplete="current-password" required />
      </label>
      <button type="submit">Log in</button>
      <p class="quiet">This browser keeps the token until you log out.</p>
      <details>
        <summary>I have no token</summary>
        <p>
          Ask an administrator to run this command on a server, and to send you the <code>SecretID</code>:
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
