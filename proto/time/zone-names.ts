/** Decides which names of time zones a person may write. */
import { TimeZone } from './time-zone.ts';

/**
 * The abbreviations, and the zones that each may mean. Node.js accepts some of them with a meaning that few
 * people expect: `BST` is Bangladesh, and `EST` has no daylight saving time.
 */
const meanings = new Map(
  Object.entries({
    GMT: 'Europe/London UTC',
    BST: 'Europe/London Asia/Dhaka',
    'WET WEST': 'Europe/Lisbon',
    'CET CEST MET MEST MEZ MESZ': 'Europe/Berlin Europe/Paris',
    'EET EEST': 'Europe/Athens Europe/Kyiv Africa/Cairo',
    MSK: 'Europe/Moscow',
    'ET EST EDT': 'America/New_York America/Panama',
    'CT CST CDT': 'America/Chicago America/Mexico_City Asia/Shanghai',
    'MT MST MDT': 'America/Denver America/Phoenix',
    'PT PST PDT': 'America/Los_Angeles Asia/Manila',
    'AKST AKDT': 'America/Anchorage',
    'AST ADT': 'America/Halifax America/Puerto_Rico Asia/Riyadh',
    'NST NDT': 'America/St_Johns',
    HST: 'Pacific/Honolulu',
    'BRT BET': 'America/Sao_Paulo',
    'ART AGT': 'America/Argentina/Buenos_Aires',
    'IST IDT': 'Asia/Kolkata Europe/Dublin Asia/Jerusalem',
    GST: 'Asia/Dubai',
    PKT: 'Asia/Karachi',
    ICT: 'Asia/Bangkok',
    WIB: 'Asia/Jakarta',
    'SGT SST': 'Asia/Singapore Pacific/Pago_Pago',
    HKT: 'Asia/Hong_Kong',
    JST: 'Asia/Tokyo',
    KST: 'Asia/Seoul',
    AWST: 'Australia/Perth',
    'ACT ACST ACDT': 'Australia/Adelaide Australia/Darwin',
    'AET AEST AEDT': 'Australia/Sydney Australia/Brisbane',
    'NZST NZDT': 'Pacific/Auckland',
    WAT: 'Africa/Lagos',
    CAT: 'Africa/Maputo',
    EAT: 'Africa/Nairobi',
    SAST: 'Africa/Johannesburg',
    ECT: 'America/Guayaquil Europe/Paris',
    CNT: 'America/St_Johns',
    CTT: 'Asia/Shanghai',
    IET: 'America/Indiana/Indianapolis',
    MIT: 'Pacific/Apia',
    NET: 'Asia/Yerevan',
    PLT: 'Asia/Karachi',
    PNT: 'America/Phoenix',
    PRT: 'America/Puerto_Rico',
    VST: 'Asia/Ho_Chi_Minh',
  }).flatMap(([short, names]) => short.split(' ').map((each) => [each, names.split(' ')] as const)),
);

/** The zones that people know best. Of several zones with the same times, these are the better names. */
export const wellKnownZones: readonly string[] = [...meanings.values()].flat();

/**
 * Returns why an abbreviation cannot be submitted, or null for any other text. An abbreviation that is stored,
 * or that an agent reads at its start, keeps its meaning.
 */
export function abbreviationError(name: unknown): string | null {
  const names = typeof name === 'string' ? meanings.get(name.toUpperCase()) : undefined;
  return names ? `must not be an abbreviation: for ${name}, write ${names.join(' or ')}` : null;
}

/** Returns why this name cannot be submitted as a time zone, or null. */
export function zoneError(name: string): string | null {
  const unknown = TimeZone.named(name) === null ? 'must be a time zone such as Europe/Berlin' : null;
  return abbreviationError(name) ?? unknown;
}

/** Returns the keys of the blocks `notify` and `status_page` that have an abbreviation. The blocks may be invalid. */
export function abbreviationsIn(blocks: { readonly notify?: unknown; readonly status_page?: unknown }) {
  const { routes } = Object(blocks.notify);
  const places: Array<readonly [path: Array<string | number>, value: unknown]> = [
    [['notify'], blocks.notify],
    ...(Array.isArray(routes) ? routes : []).map((route, at): [Array<string | number>, unknown] => [
      ['notify', 'routes', at],
      route,
    ]),
    [['status_page'], blocks.status_page],
  ];
  return places.flatMap(([path, value]) => {
    const message = abbreviationError(Object(value).timezone);
    return message === null ? [] : [{ path: [...path, 'timezone'], message }];
  });
}
