/** Requirements for an HTTP response beyond Consul's rule for the status code. */
import * as z from 'zod';
import { formatDuration } from '../../time/duration.ts';
import { expressionField, looksLikeExpression } from './expressions.ts';
import { duration, orderedLimits, type Refuse, textOrList } from './fields.ts';

const range = {
  min: z.number().optional().describe('Lowest allowed number.'),
  max: z.number().optional().describe('Highest allowed number.'),
  above: z.number().optional().describe('The number has to be greater than this.'),
  below: z.number().optional().describe('The number has to be less than this.'),
};

const scalar = z.union([z.string(), z.number(), z.boolean(), z.null()]);

/**
 * A requirement for one JSON value: either the exact value, or a map of conditions such as `min` and `max`.
 */
const expectation = z.union(
  [
    scalar,
    z.strictObject({
      equals: scalar.optional().describe('Required value.'),
      not: scalar.optional().describe('Forbidden value.'),
      ...range,
      warning: z
        .strictObject(range)
        .optional()
        .describe('A number outside this range is a warning, as with `{ max: 100 }`.'),
      one_of: z.array(scalar).min(1).optional().describe('Allowed values.'),
      none_of: z
        .array(scalar)
        .optional()
        .describe(
          'Forbidden values. A missing value fulfills this condition, whereas it fails the condition `not`.',
        ),
      pattern: z.string().optional().describe('Pattern for the whole value; * matches any text.'),
      exists: z
        .boolean()
        .optional()
        .describe(
          'With true, the value must exist and must not be null. With false, the value must be missing or null.',
        ),
    }),
  ],
  {
    error:
      'must be a value, or a map with equals, not, min, max, above, below, warning (such as {max: 100}), one_of, none_of, pattern or exists',
  },
);

const bodies = z.union([z.string(), z.array(z.string()).min(1)], {
  error: 'must be a string or a list of strings; put a number in quotes',
});

const statuses = z.union([z.int(), z.string(), z.array(z.union([z.int(), z.string()]))], {
  error: 'must be a status such as 200, "2xx" or "200-204", or a list of them',
});

const expressionsMax = 16;

export const assertion = z
  .strictObject({
    status: statuses
      .optional()
      .describe(
        'The HTTP statuses that count as passing, such as 200, "2xx" or "200-204"; default: all of 2xx.',
      ),
    header: z
      .record(z.string(), z.string())
      .optional()
      .describe(
        'Headers that the response must have, as a map from names to values. In a value, * matches any text.',
      ),
    body: textOrList.optional().describe('Texts that the body has to contain.'),
    body_not: textOrList.optional().describe('Texts that the body must not contain.'),
    body_regex: textOrList
      .optional()
      .describe('Regular expressions (RE2) that have to match somewhere in the body.'),
    body_not_regex: textOrList
      .optional()
      .describe('Regular expressions (RE2) that must not match anywhere in the body.'),
    body_equals: bodies
      .optional()
      .describe(
        'Text that the whole body must equal, or a list of texts of which it must equal one. White space at both ends is ignored.',
      ),
    body_not_equals: bodies
      .optional()
      .describe(
        'Text that the whole body must not equal, or a list of such texts. Write "" to forbid an empty body.',
      ),
    body_pattern: textOrList
      .optional()
      .describe('Patterns that the whole body has to match; * matches any text.'),
    url: z
      .string()
      .optional()
      .describe(
        'What the URL after all redirects has to match: a whole URL such as "https://shop.example/*", in which * matches any text, or a regular expression (RE2) such as "^https://" or "/cart$".',
      ),
    json: z
      .record(z.string(), expectation)
      .optional()
      .describe(
        'Requirements for a JSON body, as a map from a path to a value or a condition. Examples are `$.status: green` and `"$.queue[0].depth": { max: 100 }`. A path that ends in `.length` gives the length of a list or a string, or the number of keys of an object. `*` stands for every key or item. A number with a limit is also a measured value.',
      ),
    latency: z
      .strictObject({
        warning: duration
          .optional()
          .describe('Response time at which the check becomes a warning, such as 500ms.'),
        critical: duration
          .optional()
          .describe('Response time at which the check becomes critical, such as 2s.'),
      })
      .optional()
      .describe('Thresholds of the response time.'),
    certificate_days: z
      .strictObject({
        warning: z
          .number()
          .optional()
          .describe(
            'The check is a warning when this number of days, or fewer, are left. 0 means no warning.',
          ),
        critical: z
          .number()
          .optional()
          .describe('The check is critical when this number of days, or fewer, are left.'),
      })
      .optional()
      .describe(
        'Thresholds for the days that are left until a certificate expires. They apply to the certificates of the URL and of all its redirects. Without them, a check of a target is a warning at 21 days, or at a quarter of the lifetime if that is less.',
      ),
  })
  .describe('Requirements for the response.');

/** Inclusive range of status codes. */
export interface StatusRange {
  readonly from: number;
  readonly to: number;
}

type Conditions = Extract<z.output<typeof expectation>, object>;

export interface JsonExpectation extends Readonly<Omit<Conditions, 'one_of' | 'none_of'>> {
  /** Keys and list indexes of the path, and null for `*`. */
  readonly path: ReadonlyArray<string | number | null>;
  /** Path as written in the definition. */
  readonly text: string;
  readonly oneOf?: ReadonlyArray<string | number | boolean | null>;
  readonly noneOf?: ReadonlyArray<string | number | boolean | null>;
}

export interface HttpAssertion {
  /**
   * The status codes that count as passing, or null to use Consul's rule (2xx is passing, 429 is warning).
   */
  readonly statuses: readonly StatusRange[] | null;
  readonly headers: ReadonlyArray<{ readonly name: string; readonly pattern: string }>;
  readonly bodyContains: readonly string[];
  readonly bodyLacks: readonly string[];
  /**
   * The allowed bodies and (in `bodyIsNoneOf`) the forbidden bodies, with white space trimmed. An empty list
   * means no requirement.
   */
  readonly bodyIsOneOf: readonly string[];
  readonly bodyIsNoneOf: readonly string[];
  readonly bodyPatterns: readonly string[];
  /** Regular expressions that the body has to match, and those that it must not match. Missing if there are none. */
  readonly bodyExpressions?: { readonly wanted: readonly string[]; readonly unwanted: readonly string[] };
  /** What the URL after all redirects has to match. Default: any URL will do. */
  readonly url?: { readonly pattern: string; readonly isExpression: boolean };
  readonly json: readonly JsonExpectation[];
  readonly warningMs: number | null;
  readonly criticalMs: number | null;
  readonly certificateWarningDays: number | null;
  readonly certificateCriticalDays: number | null;
  /** Set for `certificate_days: {warning: 0}`, which turns the automatic warning of a target off. */
  readonly ignoresExpiry?: true;
}

export function assertionOf(raw: z.output<typeof assertion>, refuse: Refuse): HttpAssertion {
  const ranges =
    raw.status === undefined ? null : [raw.status].flat().map((text) => statusRange(text, refuse));
  const latency = limitsOf('latency', 'higher', raw.latency, formatDuration, refuse);
  const certificateDays = limitsOf('certificate_days', 'lower', raw.certificate_days, String, refuse);
  const wanted = expressionsOf('body_regex', raw.body_regex, refuse);
  const unwanted = expressionsOf('body_not_regex', raw.body_not_regex, refuse);
  return {
    statuses: ranges,
    headers: Object.entries(raw.header ?? {}).map(([name, pattern]) => ({
      name: name.toLowerCase(),
      pattern,
    })),
    bodyContains: [raw.body ?? []].flat(),
    bodyLacks: [raw.body_not ?? []].flat(),
    bodyIsOneOf: [raw.body_equals ?? []].flat().map((text) => text.trim()),
    bodyIsNoneOf: [raw.body_not_equals ?? []].flat().map((text) => text.trim()),
    bodyPatterns: [raw.body_pattern ?? []].flat().map((text) => text.trim()),
    ...(wanted.length + unwanted.length > 0 && { bodyExpressions: { wanted, unwanted } }),
    ...(raw.url !== undefined && { url: urlPatternOf(raw.url, refuse) }),
    json: Object.entries(raw.json ?? {}).map(([text, value]) => jsonExpectation(text, value, refuse)),
    warningMs: latency.warning,
    criticalMs: latency.critical,
    // Any threshold makes a URL without TLS critical, so 0 counts as none.
    certificateWarningDays: certificateDays.warning || null,
    certificateCriticalDays: certificateDays.critical,
    ...(certificateDays.warning === 0 && { ignoresExpiry: true }),
  };
}

function expressionsOf(key: string, given: string | string[] | undefined, refuse: Refuse): string[] {
  const all = [given ?? []].flat();
  if (all.length > expressionsMax) refuse(['assert', key], `must have at most ${expressionsMax} expressions`);
  return all.slice(0, expressionsMax).map((each) => expressionField(['assert', key], each, refuse));
}

/**
 * As a regular expression, `https://shop.example/` would match every page of that site, and also its login page.
 * So what is written like a URL, and has no sign of a regular expression, has to match the whole URL.
 */
function urlPatternOf(pattern: string, refuse: Refuse): NonNullable<HttpAssertion['url']> {
  const isExpression =
    !/^(?:http[s*]?:\/\/.|\*)/i.test(pattern) ||
    looksLikeExpression(pattern) ||
    /\\|[)\]]\?|(?:\$|\/\?)$/.test(pattern);
  if (isExpression) expressionField(['assert', 'url'], pattern, refuse);
  return { pattern, isExpression };
}

function limitsOf(
  key: 'latency' | 'certificate_days',
  worse: 'higher' | 'lower',
  { warning, critical }: { readonly warning?: number; readonly critical?: number } = {},
  textOf: (limit: number) => string,
  refuse: Refuse,
): { readonly warning: number | null; readonly critical: number | null } {
  const given = { warning, critical: critical === undefined ? undefined : textOf(critical) };
  const limits = { warning: warning ?? null, critical: critical ?? null };
  return orderedLimits(worse, given, limits, (limit, text) => refuse(['assert', key, limit].flat(), text));
}

function jsonExpectation(
  text: string,
  wanted: z.output<typeof expectation>,
  refuse: Refuse,
): JsonExpectation {
  const path = jsonPath(text, refuse);
  if (typeof wanted !== 'object' || wanted === null) return { path, text, equals: wanted };
  const { one_of: oneOf, none_of: noneOf, ...bounds } = wanted;
  if (bounds.exists === false && Object.keys(wanted).length > 1) {
    refuse(['assert', 'json', text, 'exists'], 'is false, so the other keys have no effect');
  }
  if (bounds.min !== undefined && bounds.max !== undefined && bounds.min > bounds.max) {
    refuse(['assert', 'json', text, 'min'], `must not be above max (${bounds.max})`);
  }
  const { warning } = bounds;
  if (
    warning &&
    (Object.keys(warning).length === 0 || warning.max! >= bounds.max! || warning.min! <= bounds.min!)
  )
    refuse(['assert', 'json', text, 'warning'], 'must have a limit that is reached before the critical one');
  return { path, text, ...bounds, ...(oneOf && { oneOf }), ...(noneOf && { noneOf }) };
}

function statusRange(text: string | number, refuse: Refuse): StatusRange {
  const family = /^([1-5])xx$/i.exec(String(text));
  if (family) return { from: Number(family[1]) * 100, to: Number(family[1]) * 100 + 99 };
  const span = /^([1-5]\d\d)(?:-([1-5]\d\d))?$/.exec(String(text));
  if (span) return { from: Number(span[1]), to: Number(span[2] ?? span[1]) };
  refuse(['assert', 'status'], `"${text}" is not a status such as 200, "2xx" or "200-204"`);
  return { from: 0, to: 0 };
}

/** Parses `$.a.b[0]["odd key"]`; the `$` is optional. */
function jsonPath(text: string, refuse: Refuse): Array<string | number | null> {
  const path: Array<string | number | null> = [];
  const step = /\.?([\p{L}\p{N}_-]+)|\[(\d+)\]|\["([^"]*)"\]|(?:^|\.)\*(?=$|[.[])|\[\*\]/uy;
  step.lastIndex = text.startsWith('$') ? 1 : 0;
  while (step.lastIndex < text.length) {
    const found = step.exec(text);
    if (found === null) {
      refuse(['assert', 'json'], `"${text}" is not a path such as $.status or $.queue[0].depth`);
      return path;
    }
    path.push(found[2] === undefined ? (found[1] ?? found[3] ?? null) : Number(found[2]));
  }
  return path;
}
