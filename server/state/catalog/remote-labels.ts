/**
 * Keeps the tags and metadata of remote hosts out of service discovery. Programs such as Traefik and
 * Prometheus take them as configuration, so a stolen host could otherwise claim the requests of any service.
 * Only the results of queries are changed, because routes and silences must still match the stored rows.
 */
import { createHash } from 'node:crypto';
import { patternsMatcher } from '../../../proto/parse/glob.ts';
import type { CheckRow, NodeRow, ServiceRow } from '../../../proto/schema/catalog.ts';

/** The patterns of `remote.allowed_tags` and `remote.allowed_meta`. An empty list allows nothing. */
export interface AllowedLabels {
  readonly tags: readonly string[];
  readonly meta: readonly string[];
}

/** Returns the rows of a remote host as service discovery shows them. */
export class RemoteLabels {
  /** The same on all servers that have the same patterns. */
  readonly digest: string;
  readonly allowsTag: (tag: string) => boolean;
  readonly #allowsKey: (key: string) => boolean;

  constructor({ tags, meta }: AllowedLabels) {
    this.digest = createHash('sha256')
      .update(JSON.stringify([tags, meta]))
      .digest('hex')
      .slice(0, 8);
    this.allowsTag = matcherOf(tags);
    this.#allowsKey = matcherOf(meta);
  }

  /** The key `site` stays, because the servers take it from the join token. */
  node(row: NodeRow): NodeRow {
    return { ...row, meta: pick(row.meta ?? {}, (key) => key === 'site' || this.#allowsKey(key)) };
  }

  service(row: ServiceRow): ServiceRow {
    return { ...row, tags: row.tags.filter(this.allowsTag), meta: pick(row.meta, this.#allowsKey) };
  }

  check(row: CheckRow): CheckRow {
    return row.serviceTags.length === 0
      ? row
      : { ...row, serviceTags: row.serviceTags.filter(this.allowsTag) };
  }
}

function matcherOf(patterns: readonly string[]): (text: string) => boolean {
  const matches = patternsMatcher(patterns);
  return (text) => patterns.length > 0 && matches([text]);
}

function pick(meta: ServiceRow['meta'], isKept: (key: string) => boolean): ServiceRow['meta'] {
  return Object.fromEntries(Object.entries(meta).filter(([key]) => isKept(key)));
}
