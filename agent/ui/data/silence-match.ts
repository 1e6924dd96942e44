/** Which silence applies to something. */
import { ownValue } from '../../../proto/encoding/type-guards.ts';
import { matchesGlob } from '../../../proto/parse/glob.ts';
import type { ListedCheck, ListedNode } from '../../../proto/schema/lists.ts';
import { checkPattern, ownersOfItem } from '../../../proto/wording/plain-words.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';

/** A check, or those of its fields that a node, a service or an instance has. */
export type Silenceable = Partial<ListedCheck> & { readonly site?: string | undefined };

export function ofNode({ Name, Kind, Remote, Meta, Labels = {} }: ListedNode): Silenceable {
  return { Node: Name, Labels, site: Kind === 'site' ? Name : Kind === 'host' ? Remote?.Site : Meta.site };
}

/** Whether the silence matches, at whatever time. As on the servers, a pattern never matches an empty name. */
export function covers(silence: ApiSilence, { Node, site, ID = '', ...of }: Silenceable): boolean {
  const matches = (pattern: string, names: ReadonlyArray<string | undefined> = []) =>
    pattern === '' || names.some((name) => name && matchesGlob(pattern, name));
  return (
    matches(silence.Node, [Node, site]) &&
    matches(silence.Service, [of.ServiceID, of.ServiceName]) &&
    matches(checkPattern(silence.Check), [ID, of.Name, ...ownersOfItem(ID)]) &&
    matches(silence.Tag, of.Tags) &&
    Object.entries(silence.Labels).every(([name, pattern]) =>
      matches(pattern, [ownValue(of.Labels ?? {}, name), name === 'site' ? site : '']),
    )
  );
}

/** Returns the patterns of a silence for people, such as `web-1, check disk`. */
export function scopeOf({ Node, Title, Service, Check, Tag, Labels }: ApiSilence): string {
  const patterns = Object.entries({ '': Title ?? Node, service: Service, check: Check, tag: Tag, ...Labels });
  return patterns
    .flatMap(([name, pattern]) => (pattern === '' ? [] : `${name} ${pattern}`.trim()))
    .join(', ');
}
