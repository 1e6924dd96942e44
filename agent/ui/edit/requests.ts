/** The requests that read and change one website, device, cron job or receiver. */
import { signal } from '@preact/signals';
import { messageOf } from '../../../proto/errors.ts';
import type {
  ApiDefinition,
  ApiDefinitionSummary,
  ApiFieldErrors,
  ApiSavedDefinition,
  EditableKind,
} from '../../../proto/schema/api/definitions.ts';
import type { SampleResult } from '../../../proto/schema/api/notify.ts';
import type { Report } from '../../../proto/schema/report.ts';
import { ApiError, type Params, request, userKey, withParams } from '../data/api.ts';
import { root } from '../data/root.ts';
import type { Definition } from './forms.ts';

export type Mistakes = ApiFieldErrors['Errors'];

/** Passes the result of the form to the page that follows it. */
export const justSaved = signal<ApiSavedDefinition | null>(null);

/** The address at which the user has opened the page, without `/ui`. */
export const base = location.origin + root;

function pathOf(parts: readonly string[], params: Params): string {
  return withParams(['/v1/definitions', ...parts.map(encodeURIComponent)].join('/'), params);
}

function change<T>(method: string, parts: readonly string[], params: Params, body?: unknown): Promise<T> {
  return request(pathOf(parts, { ...params, by: author() }), { method, body });
}

const author = () => localStorage.getItem(userKey) ?? '';

/** A receiver can have the same name as a website. */
const kindParam = (kind?: EditableKind) => (kind === 'receivers' ? { kind } : {});

export function definitionPath(name: string, kind?: EditableKind): string {
  return pathOf([name], { base, ...kindParam(kind) });
}

/** Longer than the 25 s for which the agent waits for the leader. */
const sampleTimeoutMs = 30_000;

/** Sends a test message to the receiver with this name, or to one that is not saved. */
export function sendSample(to: string | Definition): Promise<SampleResult[]> {
  const options = { method: 'PUT', timeoutMs: sampleTimeoutMs };
  return typeof to === 'string'
    ? request(withParams('/v1/notify/test', { receiver: to, by: author() }), options)
    : request(withParams('/v1/notify/test-unsaved', { by: author() }), { ...options, body: to });
}

/** '' removes the heartbeat. With `test`, the leader only requests the URL once. */
export function putHeartbeat(URL: string, test: boolean): Promise<void> {
  const path = withParams('/v1/notify/heartbeat', { by: author(), ...(test && { test }) });
  return request(path, { method: 'PUT', body: { URL }, timeoutMs: sampleTimeoutMs });
}

type Body = { readonly Kind: EditableKind; readonly Definition: Definition };

/** Rejects with status 409 if `stored` is out of date. */
export function replaceDefinition(
  body: Body,
  stored: ApiDefinition,
  params: Params,
): Promise<ApiSavedDefinition> {
  return change('PUT', [stored.Name], { ...params, base, cas: stored.Revision }, body);
}

const nameNumberMax = 100;

/** Whether a removed node had this name. Its successor would continue its uptime and its events. */
async function isFormerName(name: string): Promise<boolean> {
  const { Rows } = await request<Report>(withParams('/v1/report', { name, since: '3650d' }));
  return Rows.some(({ Kind, Removed }) => Removed && Kind !== 'service');
}

/**
 * A name that is taken gets the next free number, so that `shop` becomes `shop-2`, unless the user has typed it.
 * Two things may have the same title. Without a title, a name that is in use means that an address is added twice.
 */
export async function addDefinition(
  body: Body,
  isNameTyped: boolean,
  params: Params,
): Promise<ApiSavedDefinition> {
  const draft = body.Definition;
  for (let number = 1; ; number++) {
    const name = number === 1 ? String(draft.name) : `${draft.name}-${number}`;
    if (body.Kind !== 'receivers' && name !== '' && (await isFormerName(name))) {
      if (!isNameTyped) continue;
      const Message = 'belongs to something that was removed, and whose history is kept: choose another name';
      throw new ApiError(400, JSON.stringify({ Errors: [{ Path: ['name'], Message }] }), null);
    }
    try {
      return await change('POST', [], { ...params, base }, { ...body, Definition: { ...draft, name } });
    } catch (error) {
      const isTaken = mistakesOf(error).some(({ Path }) => Path[0] === 'name');
      if (!isTaken || isNameTyped || !('title' in draft) || number >= nameNumberMax) throw error;
    }
  }
}

export function setPaused(name: string, enable: boolean, reason = ''): Promise<void> {
  return change('PUT', ['pause', name], { enable, reason });
}

export function removeDefinition({ Kind, Name, Revision }: ApiDefinitionSummary): Promise<void> {
  return change('DELETE', [Name], { cas: Revision, ...kindParam(Kind) });
}

export function mistakesOf(error: unknown): Mistakes {
  if (error instanceof ApiError && error.body.startsWith('{"Errors":')) return JSON.parse(error.body).Errors;
  return [{ Path: [], Message: `That failed: ${messageOf(error)}` }];
}
