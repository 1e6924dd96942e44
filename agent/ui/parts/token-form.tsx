/** Form for entering the ACL token that all requests of this browser tab send. */
import { needsToken, setToken, token } from '../data/api.ts';
import { isUnreadable } from '../data/live.ts';

export function TokenForm() {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    setToken(String(new FormData(event.currentTarget as HTMLFormElement).get('token') ?? '').trim());
    // Reload the page, so that all data is fetched again with the rights of the new token.
    location.reload();
  };
  return (
    <details class="token" open={needsToken.value || isUnreadable.value}>
      <summary>{token.value === '' ? 'Access token' : 'This tab has an access token'}</summary>
      <form onSubmit={submit}>
        <label>
          Token{' '}
          <input name="token" type="password" autocomplete="current-password" defaultValue={token.value} />
        </label>
        <button type="submit">Use</button>
      </form>
    </details>
  );
}
