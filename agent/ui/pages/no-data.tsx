/**
 * Shown in place of a page while the catalog cannot be read. An empty list would look as if nothing had
 * failed.
 */
import { createTokenCommand } from '../../../proto/acl/refusal-advice.ts';
import { isTokenUnknown, token } from '../data/api.ts';
import { isStale, isUnreadable } from '../data/live.ts';

export function NoData() {
  if (!isUnreadable.value) return <h1 tabIndex={-1}>{isStale.value ? 'No data' : 'Loading …'}</h1>;
  return (
    <>
      <h1 tabIndex={-1}>An access token is needed</h1>
      {token !== '' && (
        <p>
          {isTokenUnknown.value
            ? 'Your token is unknown or has expired.'
            : 'Your token may not read any node.'}
        </p>
      )}
      <p>
        To create a token that may only look, run <code>{createTokenCommand} --viewer</code> on a server.
        Enter its <code>SecretID</code> below. This browser keeps it until you log out.
      </p>
    </>
  );
}
