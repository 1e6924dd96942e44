/** Logs in with an ACL token, which all tabs of this browser then send, and logs out. */
import { createTokenCommand } from '../../../proto/acl/refusal-advice.ts';
import { isReadOnly, needsToken, setToken, token } from '../data/api.ts';
import { hasData, isUnreadable } from '../data/live.ts';
import { maySilence, rights } from '../data/rights.ts';

export function TokenForm() {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    setToken(String(new FormData(event.currentTarget as HTMLFormElement).get('token') ?? '').trim());
  };
  const mayOnlyLook = hasData.value && !isReadOnly.value && rights.value !== null && !maySilence.value;
  return (
    <>
      <details class="token" open={needsToken.value || isUnreadable.value}>
        <summary>
          {token === '' ? 'Log in' : 'Use another token'}
          {mayOnlyLook && ' (you may only look)'}
        </summary>
        {mayOnlyLook && (
          <p>
            For a token that may also acknowledge and silence, run <code>{createTokenCommand} --on-call</code>{' '}
            on a server.
          </p>
        )}
        <form onSubmit={submit}>
          <label>
            Token <input name="token" type="password" autocomplete="current-password" required />
          </label>
          <button type="submit">Log in</button>
        </form>
      </details>
      {token !== '' && (
        <button type="button" onClick={() => setToken('')}>
          Log out
        </button>
      )}
    </>
  );
}
