/**
 * Sends the start and the end of one run of a cron job to an agent, with the job's URL or with an ACL token.
 */

import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../proto/errors.ts';
import { hostZone } from '../../../proto/runtime/host-zone.ts';
import { reportDelayMsMax } from '../../../proto/schema/constants.ts';
import { type AgentOptions, apiOf, tlsOf } from '../common-options.ts';
import { Api, HttpError, pathSegment, problemOf, unreachable } from '../http-api.ts';
import { Exit, exitUsage, type Io } from '../terminal.ts';

export interface ReportOptions extends AgentOptions {
  readonly url?: string;
  readonly urlFile?: string;
}

/** How long to wait for the answer to one report. An agent answers within 3 s even without a leader. */
const answerMs = 5_000;
const retryMs = 500;
const answerCharsMax = 500;

interface Destination {
  readonly api: Api;
  /** The URL to which `/start` or the exit code is appended. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly isJobUrl: boolean;
}

export class JobReports {
  readonly #name: string;
  readonly #options: ReportOptions;
  readonly #io: Io;
  readonly #runId = randomBytes(6).toString('hex');
  #destination: Promise<Destination> | undefined;
  /** Resolves with whether an agent has taken the report of the start. */
  #started: Promise<boolean> | undefined;

  constructor(name: string, options: ReportOptions, io: Io) {
    this.#name = name;
    this.#options = options;
    this.#io = io;
  }

  /**
   * Reports the start in the background. There is only one attempt, because a late report would give the run
   * a wrong length.
   */
  start(): void {
    this.#started = this.#send('start', Buffer.alloc(0)).then(
      () => true,
      () => false,
    );
  }

  /**
   * Reports the end, after the start. Repeats the report after a temporary error, until `deadline` resolves.
   * Resolves with null if an agent has taken the report, and otherwise with the reason, which may contain
   * secrets.
   */
  async end(result: number, output: Buffer, deadline: Promise<unknown>): Promise<string | null> {
    let reason = 'no agent has answered in time';
    let isOver = false;
    const endedMs = performance.now();
    const deliver = async () => {
      // After a failed request, the report says how late it is, so that it does not replace the result of a
      // later run.
      let isLate = (await this.#started) === false;
      while (!isOver) {
        const delayMs = isLate ? Math.min(reportDelayMsMax, Math.round(performance.now() - endedMs)) : 0;
        try {
          await this.#send(result, output, delayMs);
          return null;
        } catch (error) {
          reason = messageOf(error);
          if (!isTemporary(error)) break;
        }
        await pause(retryMs);
        isLate = true;
      }
      return reason;
    };
    const outcome = await Promise.race([deliver(), deadline.then(() => reason)]);
    isOver = true;
    return outcome;
  }

  async #send(what: number | 'start', body: Buffer, delayMs = 0): Promise<void> {
    this.#destination ??= destinationOf(this.#name, this.#options, this.#io);
    const { api, url, headers, isJobUrl } = await this.#destination;
    const query = new URLSearchParams({ rid: this.#runId, ...(isJobUrl && { job: this.#name }) });
    if (delayMs > 0) query.set('delay_ms', `${delayMs}`);
    const limits = { signal: AbortSignal.timeout(answerMs), headersTimeoutMs: 0, bodyTimeoutMs: 0 };
    // Cronie passes its `CRON_TZ` on to the job.
    const zone = { 'X-Rollcall-Timezone': encodeURI(hostZone(this.#io.env.CRON_TZ || undefined).name) };
    const response = await api
      .send(`${url}/${what}?${query}`, { method: 'POST', headers: { ...headers, ...zone }, body, ...limits })
      .catch((error: unknown) => {
        if (error instanceof Exit) throw error;
        if (limits.signal.aborted) throw new Error(`${api.base} does not answer`);
        if (!isJobUrl) throw unreachable(api.base, error);
        throw new Error(
          `cannot connect to ${api.base} (${problemOf(error, url.startsWith('https:')).reason})`,
        );
      });
    let text = '';
    for await (const chunk of response.body) {
      text = (text + chunk).slice(0, answerCharsMax);
      if (text.length === answerCharsMax) break;
    }
    const { statusCode } = response;
    if (statusCode >= 400) throw new HttpError(statusCode, text);
    // A redirect or the login page of a proxy has recorded nothing.
    if (statusCode >= 300 || !/^(OK|Accepted)\b/.test(text))
      throw new HttpError(
        statusCode,
        `the answer of ${api.base} (status ${statusCode}) does not confirm the report`,
      );
  }
}

function isTemporary(error: unknown): boolean {
  if (error instanceof HttpError) return error.status >= 500 || [408, 429].includes(error.status);
  return !(error instanceof Exit && error.code === exitUsage);
}

/** Rejects with `Exit` if a file cannot be read, or has no URL. */
async function destinationOf(name: string, options: ReportOptions, io: Io): Promise<Destination> {
  const given = await givenUrl(options, io);
  if (given === null) {
    const api = apiOf(options, io);
    const url = `${api.base}/v1/cron-jobs/report/${pathSegment(name)}`;
    return { api, url, headers: api.headers, isJobUrl: false };
  }
  const text = given.text.trim();
  if (!/^https?:\/\/[^\s?#]+$/i.test(text) || !URL.canParse(text))
    throw new Exit(
      exitUsage,
      `${given.source} must contain only the URL that \`rollcall cron-jobs ${name}\` prints`,
    );
  const { protocol, hostname, port, origin, pathname, username, password } = new URL(text);
  const address = `${protocol}//${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
  const login = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64');
  return {
    api: new Api(address, { tls: tlsOf(options, io, address, 'a job URL') }),
    url: origin + pathname.replace(/\/+$/, ''),
    headers: username === '' ? {} : { Authorization: `Basic ${login}` },
    isJobUrl: true,
  };
}

/**
 * Returns the job's URL with the name of its source, or null if the job reports with a token. Options win
 * over the variable.
 */
async function givenUrl({ url, urlFile, token, tokenFile, httpAddr }: ReportOptions, { env }: Io) {
  if (url !== undefined) return { source: '--url', text: url };
  if (urlFile !== undefined) {
    const text = await readFile(urlFile, 'utf8').catch((error: unknown) => {
      throw new Exit(exitUsage, `--url-file: ${messageOf(error)}`);
    });
    return { source: urlFile, text };
  }
  if (!env.ROLLCALL_JOB_URL || (token ?? tokenFile ?? httpAddr) !== undefined) return null;
  return { source: 'ROLLCALL_JOB_URL', text: env.ROLLCALL_JOB_URL };
}
