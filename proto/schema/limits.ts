/**
 * Limits of single values in the catalog. Lengths are in characters (UTF-16 code units). Agents and servers
 * use the same limits, so the servers accept whatever an agent has accepted. A name that is too long is
 * refused. Free text such as check output is shortened instead, because a failure must be reported however
 * long its output is.
 */

/**
 * Maximum length of the name of a node, service or check. It also applies to IDs, addresses and user-chosen
 * map keys.
 */
export const nameLengthMax = 512;
/**
 * Maximum length of a check's ID or name. It exceeds `nameLengthMax` because both can be derived from those
 * of the service, as in `service:ID:2`.
 */
export const checkIdLengthMax = 1_024;
/**
 * Maximum length of check output and of notes. It leaves room for the default 4 KiB of output plus the
 * sentence that the check type adds.
 */
export const textLengthMax = 8_192;
export const tagsMax = 256;
/**
 * Maximum length of a tag or a metadata value. It is generous because programs such as Traefik keep their
 * routing rules in tags.
 */
export const tagLengthMax = 4_096;
/** Maximum number of keys in one map, such as the metadata or the tagged addresses. */
export const mapKeysMax = 256;
/** Maximum number of series of measured values that an agent sends for one check. */
export const valueSeriesMax = 100;
/** Maximum number of values of one run that an agent reports. It covers the 250 metrics of a plugin. */
export const measuredValuesMax = 256;
/** Maximum number of response times in one report of an agent, and the age from which a time is not sent. */
export const reportedTimes = { countMax: 1_000, ageMsMax: 3_600_000 } as const;
/** The end of the year 9999 in Unix milliseconds. Later times have no form in RFC 3339. */
export const unixMsMax = 253_402_300_799_999;

const cutMark = '\n... cut ...\n';

/**
 * Shortens a text to at most `lengthMax` characters by replacing its middle with a mark. The start, which
 * usually names the problem, and the end are kept.
 */
export function cutToLength(text: string, lengthMax = textLengthMax): string {
  if (text.length <= lengthMax) return text;
  const half = Math.floor((lengthMax - cutMark.length) / 2);
  // Do not cut through a surrogate pair, because half of a pair cannot be encoded in UTF-8.
  const start = text.slice(0, half).replace(/[\ud800-\udbff]$/, '');
  const end = text.slice(-half).replace(/^[\udc00-\udfff]/, '');
  return start + cutMark + end;
}

/**
 * Maximum number of services and checks that one request of a comparison with the catalog carries or removes.
 */
export const comparedRowsMax = 125;
/**
 * Maximum number of queued changes (journal records) that an agent sends to the servers in one request. Such
 * a batch is about a megabyte if all check outputs have their default maximum size.
 */
export const batchRecordsMax = 256;

/** The longest time limit of maintenance mode. */
export const maintenanceMsMax = 366 * 24 * 3_600_000;

/**
 * Maximum number of `name` parameters in a request for the list of nodes. That many long names still fit into
 * a URL.
 */
export const listedNamesMax = 50;

/** The limits of the checks with `once_per_site`. */
export const siteCheckLimits = {
  checksPerSiteMax: 8,
  /** Leaves room for 100 failing items, and for as many that have just recovered. */
  itemsMax: 256,
  rowsBytesMax: 1024 * 1024,
  memoryLengthMax: 256 * 1024,
  /** How long an agent may run the check after it has sent its last successful renewal. */
  leaseMs: 35_000,
  /** How often each agent asks for the lease or renews it. */
  askMs: 10_000,
};
