/** Converts the block `status_page`. A running agent does that too, so this file must not load zod. */

import { hostZone } from '../../proto/runtime/host-zone.ts';
import type { NoticeKind } from '../../proto/schema/constants.ts';
import type { AppliedPage, StatusPageSettings } from '../../proto/schema/status-page-settings.ts';
import { zoneOf } from '../../proto/time/zone-rule.ts';

/** A page as it is served. */
export type ZonedPage = StatusPageConfig & { readonly timezone: string };

export interface StatusPageConfig {
  readonly title: string;
  readonly description?: string | undefined;
  readonly link?: string | undefined;
  /** A `data:` URL. */
  readonly logo?: string | undefined;
  /** Undefined if none is written. */
  readonly timezone: string | undefined;
  /** Whether `ports.status_page` also serves the URLs to which cron jobs report. */
  readonly takesCronReports: boolean;
  readonly groups: ReadonlyArray<{
    readonly name: string;
    /**
     * The services and nodes of the group. `subject` is the name in the catalog, and `name` is the name shown
     * on the page.
     */
    readonly services: ReadonlyArray<{
      readonly kind: 'service' | 'node';
      readonly subject: string;
      readonly name: string;
      /** Set for a node without a published name. If the node has a title, the page shows that. */
      readonly showsTitle?: true;
    }>;
  }>;
  /** Notices for visitors. A time without a zone is in `timezone`. `end` is '' if it is not known. */
  readonly notices: ReadonlyArray<
    Readonly<Record<'title' | 'text' | 'start' | 'end', string> & { kind?: NoticeKind | undefined }>
  >;
}

export function statusPageOf({
  title = 'Status',
  timezone,
  groups = [],
  incidents: notices = [],
  cron_reports: takesCronReports = false,
  ...header
}: StatusPageSettings): StatusPageConfig {
  return {
    ...header,
    title,
    timezone,
    takesCronReports,
    groups: groups.map(({ name, services }) => ({
      name,
      services: services.map(({ service, node, name }) => {
        const subject = service ?? node!;
        const kind = service === undefined ? 'node' : 'service';
        return { kind, subject, name: name ?? subject, ...(!name && !service && { showsTitle: true }) };
      }),
    })),
    notices: notices.map(({ text = '', end = '', ...rest }) => ({ ...rest, text, end })),
  };
}

/**
 * Combines the page in an agent's files with the applied block, whose keys win. The notes of both are shown,
 * because a file is the only way to post a note while the servers are down.
 */
export function withAppliedPage(inFiles: StatusPageConfig | null, block: AppliedPage): StatusPageConfig {
  const applied = statusPageOf(block);
  if (inFiles === null) return applied;
  const ownNotes = inFiles.notices.filter(
    (own) => !applied.notices.some(({ title, start }) => title === own.title && start === own.start),
  );
  return {
    ...inFiles,
    title: block.title ?? inFiles.title,
    description: block.description ?? inFiles.description,
    link: block.link ?? inFiles.link,
    logo: block.logo ?? inFiles.logo,
    timezone: block.timezone ?? inFiles.timezone,
    groups: block.groups === undefined ? inFiles.groups : applied.groups,
    notices: [...applied.notices, ...ownNotes],
  };
}

/** `ofCluster` is undefined until a server has answered. */
export function withPageZone(page: StatusPageConfig, ofCluster: string | undefined): ZonedPage {
  const ofHost = () => hostZone().name;
  return { ...page, timezone: zoneOf('status page', { written: page.timezone, ofCluster, ofHost }) };
}

export function hasNodeEntry(page: StatusPageConfig | null, name: string): boolean {
  const entries = page?.groups.flatMap(({ services }) => services) ?? [];
  return entries.some(({ kind, subject }) => kind === 'node' && subject === name);
}
