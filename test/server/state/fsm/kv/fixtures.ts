import type { KeyOperation, SessionDraft } from '../../../../../proto/rpc/rpc.ts';

/** Consul's defaults. */
export function sessionOf(node: string, fields: Partial<SessionDraft> = {}): SessionDraft {
  return {
    name: '',
    node,
    lockDelayNs: 15e9,
    behavior: 'release',
    ttl: '',
    ttlMs: 0,
    nodeChecks: ['serfHealth'],
    serviceChecks: [],
    ...fields,
  };
}

/** `value` is plain text. */
export function operationOf(verb: string, key: string, fields: Partial<KeyOperation> = {}): KeyOperation {
  return { verb, key, flags: '0', index: 0, session: '', ...fields, value: btoa(fields.value ?? '') };
}
