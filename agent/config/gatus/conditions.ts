/** Translates the conditions of one Gatus endpoint to the keys of a rollcall check. */
import { isIP } from 'node:net';
import { BodyAssertions } from './body-conditions.ts';
import {
  type Condition,
  holdsFor,
  numberOf,
  parseCondition,
  patternOf,
  Untranslatable,
  valuesOf,
} from './condition.ts';
import type { Keys, Request } from './request.ts';
import { hasVariable } from './variables.ts';

const dayMs = 86_400_000;
const allStatuses = Array.from({ length: 500 }, (_, index) => 100 + index);
/** DNS record types whose values Gatus and rollcall format in the same way. */
const comparableRecords = ['A', 'AAAA', 'CNAME', 'NS', 'PTR'];

export class Conditions {
  readonly #request: Request;
  readonly #body = new BodyAssertions();
  readonly #records: string[] = [];
  #statuses = allStatuses;
  /** The response time at which the check becomes critical. */
  #slowMs = Number.POSITIVE_INFINITY;
  #certificateMs: number | null = null;

  constructor(request: Request) {
    this.#request = request;
  }

  /**
   * Adds one Gatus condition. Returns a note for the user if the translation behaves differently from Gatus,
   * otherwise null. Throws `Untranslatable`.
   */
  add(text: string): string | null {
    const all = text.split(/ && (?=(?:len\(|has\()?\[[A-Z_]+\])/);
    const alternatives = text.split(/ \|\| (?=(?:len\(|has\()?\[[A-Z_]+\])/);
    if (alternatives.length > 1)
      this.#addAlternatives(all.length > 1 ? [] : alternatives.map(parseCondition));
    else for (const part of all) this.#add(parseCondition(part));
    if (all.length + alternatives.length > 2) {
      return 'Gatus has no && and ||, and did not check this as it is written; the new check does';
    }
    if (this.#request.type === 'udp' && /\[RESPONSE_TIME\]/i.test(text)) {
      return 'a UDP check has no limit for the response time';
    }
    if (/\[BODY\][.[]/i.test(text) && hasVariable(text) && !text.includes('pat(')) {
      return 'the value of a variable is text, and equals only a JSON string; write a number or true itself';
    }
    const forbidsSlash = / != pat\(.*\//.test(text);
    return forbidsSlash ? 'Gatus ignores each / in a pattern and in the body; the new check does not' : null;
  }

  /**
   * Whether the conditions so far check the response's status or content, so that a wrong response would fail
   * the check.
   */
  get judgesAnswer(): boolean {
    return this.#statuses.length < allStatuses.length || !this.#body.isEmpty || this.#records.length > 0;
  }

  /**
   * Returns the check keys that express all added conditions. Throws `Untranslatable` if no response can
   * satisfy them all.
   */
  keys(): Keys {
    const { type, timeoutMs } = this.#request;
    const slow = Number.isFinite(this.#slowMs) ? `${this.#slowMs}ms` : null;
    const days = this.#certificateMs === null ? null : Math.ceil((100 * this.#certificateMs) / dayMs) / 100;
    if (type === 'http') {
      const assert = {
        status: statusRanges(this.#statuses),
        ...this.#body.keys(),
        ...(slow !== null && { latency: { critical: slow } }),
        ...(days !== null && { certificate_days: { critical: days } }),
      };
      return { assert };
    }
    if (type === 'icmp') return slow === null ? {} : { critical: slow };
    return {
      // Use the same threshold for warning and critical, because Gatus has no warning status.
      ...(type === 'tls' && { warning: days ?? 0, critical: days ?? 0 }),
      ...(this.#records.length > 0 && { dns_expect: this.#records }),
      // A response time limit becomes the check's timeout. UDP checks keep their timeout, because for a UDP
      // endpoint without a body, Gatus sends nothing and waits for no response.
      ...(type !== 'udp' && this.#slowMs < timeoutMs && { timeout: slow }),
    };
  }

  #addAlternatives(conditions: readonly Condition[]): void {
    const isStatus = ({ placeholder, path, wrapper }: Condition) =>
      placeholder === 'STATUS' && !path && !wrapper;
    if (this.#request.type !== 'http' || conditions.length === 0 || !conditions.every(isStatus)) {
      throw new Untranslatable('neither Gatus nor rollcall has ||');
    }
    this.#statuses = this.#statuses.filter((status) => conditions.some((each) => holdsFor(each, status)));
  }

  #add(condition: Condition): void {
    const { type } = this.#request;
    const { placeholder, path, wrapper } = condition;
    if (placeholder !== 'BODY' && (path !== '' || wrapper !== null)) {
      throw new Untranslatable('paths, len() and has() are translated only for [BODY]');
    }
    switch (placeholder) {
      case 'STATUS':
        if (type === 'http') this.#addAlternatives([condition]);
        else if (!holdsFor(condition, 0)) throw this.#notAvailable(placeholder);
        break;
      case 'CONNECTED':
        requireSuccess(condition, 'true');
        break;
      case 'DNS_RCODE':
        if (type !== 'dns') throw this.#notAvailable(placeholder);
        requireSuccess(condition, 'NOERROR');
        break;
      case 'RESPONSE_TIME':
        this.#addResponseTime(condition);
        break;
      case 'CERTIFICATE_EXPIRATION':
        if (type !== 'http' && type !== 'tls') throw this.#notAvailable(placeholder);
        if (!condition.operator.startsWith('>')) throw new Untranslatable('only a lower limit is possible');
        this.#certificateMs = Math.max(this.#certificateMs ?? 0, numberOf(condition));
        break;
      case 'BODY':
        this.#addBody(condition);
        break;
      case 'IP':
        requireOwnAddress(condition, this.#request.host);
        break;
      case 'DOMAIN_EXPIRATION':
        throw new Untranslatable('no check reads the registration of a domain; use a script');
      default:
        throw new Untranslatable(`[${placeholder}] is not a known placeholder`);
    }
  }

  #notAvailable(placeholder: string): Untranslatable {
    return new Untranslatable(`a check of type ${this.#request.type} has no [${placeholder}]`);
  }

  #addResponseTime(condition: Condition): void {
    const slowMs = numberOf(condition) + (condition.operator === '<=' ? 1 : 0);
    if (!condition.operator.startsWith('<') || slowMs === 0) {
      throw new Untranslatable('only an upper limit above 0 is possible');
    }
    this.#slowMs = Math.min(this.#slowMs, slowMs);
  }

  #addBody(condition: Condition): void {
    const { type } = this.#request;
    if (type === 'http') this.#body.add(condition);
    else if (type === 'dns') this.#addRecord(condition);
    else if (type !== 'grpc' || condition.path !== '.status' || condition.wrapper !== null) {
      throw this.#notAvailable('BODY');
    } else requireSuccess(condition, 'SERVING');
  }

  #addRecord(condition: Condition): void {
    const { path, wrapper, operator, operand } = condition;
    const recordType = String(this.#request.keys.dns_type);
    // `len([BODY]) > 0` needs no key, because a DNS check always requires at least one record.
    if (path === '' && wrapper === 'len' && operator === '>' && operand === '0') return;
    const isEqual = path === '' && wrapper === null && operator === '==';
    const pattern = patternOf(condition);
    if (isEqual && (pattern === '*' || (recordType === 'A' && /^\*(?:\.\*){1,3}$/.test(pattern ?? ''))))
      return;
    const values = valuesOf(condition);
    if (!isEqual || pattern !== null || values.length > 1 || !comparableRecords.includes(recordType)) {
      throw new Untranslatable('dns_expect takes only whole records, and requires all of them');
    }
    this.#records.push(values[0]!);
  }
}

/**
 * Accepts an `[IP]` condition only if it repeats the IP address in the endpoint's URL, and throws
 * `Untranslatable` otherwise. Other `[IP]` conditions cannot become a DNS check: Gatus uses the system's
 * resolver, which also reads /etc/hosts, and a DNS check would be critical for a name that exists only there.
 */
function requireOwnAddress({ operator, operand }: Condition, host: string | null): void {
  if (operator === '==' && operand === host && isIP(operand) !== 0) return;
  throw new Untranslatable(
    'if the name is in DNS and not in /etc/hosts, add a check with dns and dns_expect',
  );
}

/**
 * Handles a condition that every check enforces anyway, such as `[CONNECTED] == true`. Throws
 * `Untranslatable` if the condition expects a failure instead.
 */
function requireSuccess(condition: Condition, success: string): void {
  if (holdsFor(condition, success)) return;
  throw new Untranslatable('a check cannot require a failure', { isEssential: true });
}

/**
 * Compresses a sorted list of HTTP statuses into the form of `assert.status`: `200`, `"200-399"`, or a list
 * of such values.
 */
function statusRanges(statuses: readonly number[]): unknown {
  if (statuses.length === 0) {
    throw new Untranslatable('no status from 100 to 599 fulfills its conditions', { isEssential: true });
  }
  const starts = statuses.filter((status, index) => statuses[index - 1] !== status - 1);
  const ends = statuses.filter((status, index) => statuses[index + 1] !== status + 1);
  const ranges = starts.map((start, index) => (start === ends[index] ? start : `${start}-${ends[index]}`));
  return ranges.length === 1 ? ranges[0] : ranges;
}
