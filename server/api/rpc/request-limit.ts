/**
 * Decides how large an RPC request may be, from its method and its token, before its parameters are decoded.
 */
import { isOnlyEditor, isReviewer, requireEditing } from '../../../proto/acl/editor.ts';
import type { InputLimit } from '../../../proto/encoding/codec.ts';
import { inputLimits } from '../../../proto/rpc/input-limits.ts';
import type { Caller } from './caller.ts';
import type { Method } from './method.ts';
import { editors, requireApplying } from './methods/editor-access.ts';

/**
 * Returns the limit for a request that is beyond `inputLimits.small`. Throws PERMISSION_DENIED if the caller
 * lacks the rights for it. TOO_LARGE would be wrong then, because an agent drops a change that the servers
 * find too large.
 */
export function requestLimit({ access: rule }: Method, caller: Caller): InputLimit {
  if (rule === 'anyone' || rule === 'servers') return inputLimits.small;
  const access = caller.access();
  if (rule === requireApplying && isReviewer(access)) return inputLimits.operator;
  if (rule === editors || rule === requireApplying) {
    requireEditing(access);
    return isOnlyEditor(access) ? inputLimits.usual : inputLimits.operator;
  }
  if (typeof rule === 'string' && rule !== 'filtered') access.require(rule);
  access.requireCredentials();
  return rule === 'operator:write' || rule === 'acl:write' ? inputLimits.operator : inputLimits.usual;
}
