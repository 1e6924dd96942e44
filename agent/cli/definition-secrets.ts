/** Hides the secrets in the changes of `rollcall apply`, because output often ends up in Git or in a CI log. */
import { secretHider } from '../../proto/secrets/literal-secrets.ts';
import type { ApiApplyResult } from '../api/http/applied/apply-schemas.ts';

/**
 * Returns the function that hides the secrets of one change. Only servers of the previous release leave
 * any, and never those of `notify`.
 */
export function changeHider({ Kind, Before, After }: ApiApplyResult['Changes'][number]) {
  const isHidden =
    Kind === 'receivers' || Kind === 'notify' || JSON.stringify([Before, After]).includes('(hidden');
  return isHidden ? (value: unknown) => value : secretHider([Before, After]);
}

export function withHiddenSecrets(result: ApiApplyResult): ApiApplyResult {
  const Changes = result.Changes.map((change) => {
    const hide = changeHider(change);
    return { ...change, Before: hide(change.Before), After: hide(change.After) };
  });
  return { ...result, Changes };
}
