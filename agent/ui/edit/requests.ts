/** The requests that read and change one website, device, cron job or receiver. */

import { signal } from '@preact/signals';
import { useEffect, useState } from 'preact/hooks';
import type {
  ApiDefinition,
  ApiDefinitionSummary,
  ApiSavedDefinition,
  EditableKind,
} from '../../../proto/schema/api/definitions.ts';
import type { SampleResult } from '../../../proto/schema/api/notify.ts';
import { author, change, type Params, request, withParams } from '../data/api.ts';
import { root } from '../data/root.ts';
import type { Definition } from './forms.ts';

/** Passes the result of the form to the page that follows it. */
export const justSaved = signal<ApiSavedDefinition | null>(null);

export function useJustSaved(): ApiSavedDefinition | null {
  useEffect(() => void Object.assign(justSaved, { value: null }), []);
  return useState(justSaved.peek())[0];
}

/** The address at which the user has opened the page, without `/ui`. */
export const base = location.origin + root;

function pathOf(parts: readonly string[], params: Params): string {
  return withParams(['/v1/definitions', ...parts.map(encodeURIComponent)].join('/'), {
    ...params,
    by: author(),
  });
}

/** A receiver can have the same name as a website. */
const kindParam = (kind?: EditableKind) => (kind === 'receivers' ? { kind } : {});

export function definitionPath(name: string, kind?: EditableKind): string {
  return pathOf([name], { base, ...kindParam(kind) });
}

/** Longer than the 25 s for which the agent waits for the leader. */
export const sampleTimeoutMs = 30_000;

/** Sends a test message to the receiver with this name, or to one that is not saved. */
export function sendSample(to: string | Definition): Promise<SampleResult[]> {
  const options = { timeoutMs: sampleTimeoutMs };
  return typeof to === 'string'
    ? change(withParams('/v1/notify/test', { receiver: to, by: author() }), options)
    : change(withParams('/v1/notify/test-unsaved', { by: author() }), { ...options, body: to });
}

type Body = { readonly Kind: EditableKind; readonly Definition: Definition };

/** Adds a definition, or replaces `stored`. Rejects with status 409 if `stored` is out of date. */
export function saveDefinition(body: Body, stored: ApiDefinition | undefined, isDryRun = false) {
  const path = pathOf(stored ? [stored.Name] : [], {
    base,
    cas: stored?.Revision,
    'dry-run': isDryRun || '',
  });
  return (isDryRun ? request : change)<ApiSavedDefinition>(path, { method: stored ? 'PUT' : 'POST', body });
}

export async function setPaused(name: string, enable: boolean, reason = ''): Promise<void> {
  await change(pathOf(['pause', name], { enable, reason }));
}

export async function removeDefinition({ Kind, Name, Revision }: ApiDefinitionSummary): Promise<void> {
  await change(pathOf([Name], { cas: Revision, ...kindParam(Kind) }), { method: 'DELETE' });
}
