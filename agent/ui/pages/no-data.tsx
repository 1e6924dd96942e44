/** Shown in place of a page while the catalog cannot be read. An empty list would look as if nothing had failed. */
import { isStale, isUnreadable } from '../data/live.ts';

export function NoData() {
  if (!isUnreadable.value) return <h1 tabIndex={-1}>{isStale.value ? 'No data' : 'Loading …'}</h1>;
  return (
    <>
      <h1 tabIndex={-1}>An access token is needed</h1>
      <p>
        Enter a token with <code>node:read</code> and <code>service:read</code>. It is kept until this tab is
        closed.
      </p>
    </>
  );
}
