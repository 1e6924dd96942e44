/**
 * Shown in place of a page while the catalog cannot be read. An empty list would look as if nothing had
 * failed.
 */
import { isStale, isUnreadable } from '../data/live.ts';
import { Login } from './login.tsx';

export function NoData() {
  return isUnreadable.value ? <Login /> : <h1 tabIndex={-1}>{isStale.value ? 'No data' : 'Loading …'}</h1>;
}
