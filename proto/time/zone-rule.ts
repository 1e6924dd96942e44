/** Decides in which time zone the times of a route, a check, a cron job or anything else are meant. */

export type ZonedSubject =
  'check of a host' | 'cron job' | 'applied check' | 'route' | 'silence' | 'status page' | 'report';

/** A zone that is missing or '' is not written, or not known. */
export interface KnownZones {
  readonly written?: string | undefined;
  /** The zone of the host that runs or serves the subject. It is a function, because finding it reads files. */
  readonly ofHost?: () => string | undefined;
  readonly ofCluster?: string | undefined;
}

/**
 * A written zone always holds. Otherwise, what the clock of one host starts has the zone of that host, and
 * everything else has that of the cluster. While one of these two is not known, the other stands in for it.
 */
export function zoneOf(subject: ZonedSubject, { written, ofHost, ofCluster }: KnownZones): string {
  const followsHost = subject === 'check of a host' || subject === 'cron job';
  return written || (followsHost ? ofHost?.() || ofCluster : ofCluster || ofHost?.()) || 'UTC';
}
