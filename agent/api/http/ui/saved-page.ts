/** The copy of the status page that an agent keeps on disk, and shows while no server answers. */
import { isDeepStrictEqual } from 'node:util';
import type { StoredValue } from '../../../../proto/runtime/host.ts';
import type { Announcement } from '../../../../proto/schema/rpc/maintenance.ts';
import type { Notice } from '../../../../proto/schema/status-page.ts';

/** What the servers say about the applied page and the posted notices. */
export interface ServedPage {
  /** The JSON of the block, or '' if none is applied. */
  readonly source: string;
  /** The logo of the block, which is not in `source`. */
  readonly logo?: string | undefined;
  readonly logoId?: string;
  readonly notices: readonly Notice[];
  /** The time zone of the cluster. */
  readonly timezone?: string;
}

/** The applied page and the one in the agent's files have different entries. */
export type PageOrigin = 'applied' | 'files';

export interface SavedPage {
  readonly served?: ServedPage;
  /** The title of each published node, so that the page shows no internal name in its place. */
  readonly titles?: Partial<Record<PageOrigin, Array<readonly [node: string, title: string]>>>;
  readonly announcements?: Partial<Record<PageOrigin, readonly Announcement[]>>;
}

/** Replaces a part of the copy. It writes only after a change, because each visit of the page leads here. */
export function savePage(
  { savedPage }: { readonly savedPage: Pick<StoredValue<SavedPage>, 'read' | 'write'> },
  change: (saved: SavedPage) => SavedPage,
): void {
  const before = savedPage.read() ?? {};
  const after = { ...before, ...change(before) };
  if (!isDeepStrictEqual(before, after)) savedPage.write(after);
}
