/** Answers a change that is sent again with the same `Idempotency-Key` as before, without doing it twice. */

import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { type ErrorCode, ExpectedError, isExpected } from '../../../proto/errors.ts';
import { estimateBytes } from '../../../proto/runtime/slices/size.ts';
import { secretOf } from './access/secret.ts';
import { EncodedJson, JsonBody } from './json/json-body.ts';
import type { ApiRequest } from './request.ts';
import type { ApiResponse } from './response.ts';

type Answer = ApiResponse<unknown>;
/** What a change has led to. */
type Outcome = Answer | 'unknown';

const keptMs = 5 * 60_000;
/** For all answers together. Beyond it, the oldest are forgotten. */
const bytesMax = 64 * 1024 * 1024;
/** For one answer, so that a large one cannot push out all others. */
const answerBytesMax = 16 * 1024 * 1024;
/** Estimated memory of a kept answer without its body. */
const entryBytes = 512;

/** After these errors, the servers may have done the change. */
const unknownOutcomes: readonly ErrorCode[] = ['OUTCOME_UNKNOWN', 'TIMEOUT', 'CONNECTION_LOST', 'STOPPING'];
const unknownText =
  'an earlier request with this Idempotency-Key may have been applied: read the value to find out, or repeat the request with a new key';

export class RepeatedRequests {
  readonly #running = new Map<string, Promise<Answer>>();
  readonly #outcomes = new LRUCache<string, Outcome>({
    ttl: keptMs,
    ttlAutopurge: true,
    maxSize: bytesMax,
    maxEntrySize: answerBytesMax,
    sizeCalculation: (outcome) => entryBytes + (outcome === 'unknown' ? 0 : bytesOf(outcome)),
  });

  /** Calls `handle`, unless the same request has come before. A refusal is not kept, because it has done nothing. */
  answer<Result extends Answer>(
    method: string,
    request: ApiRequest,
    body: Buffer | string,
    handle: () => Result | Promise<Result>,
  ): Result | Promise<Result> {
    const given = request.header('idempotency-key');
    if (given === '') return handle();
    // With the token in the key, nobody gets the answer to another person's request.
    const parts = [given, secretOf(request), method, request.path, `${request.query}`, hash('sha256', body)];
    const key = hash('sha256', JSON.stringify(parts), 'base64');
    const outcome = this.#outcomes.peek(key);
    if (outcome === 'unknown') throw new ExpectedError('OUTCOME_UNKNOWN', unknownText);
    // Equal keys mean the same route, and so the same type of answer.
    const first = (outcome ?? this.#running.get(key)) as Result | Promise<Result> | undefined;
    if (first === undefined) return this.#start(key, handle) as Promise<Result>;
    // The servers refuse a deleted token at once, but they do not see a repetition. Its answer may have secrets.
    return request.renewAccess({ isFresh: true }).then(() => first);
  }

  #start(key: string, handle: () => Answer | Promise<Answer>): Promise<Answer> {
    const running = this.#run(key, handle).finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    return running;
  }

  async #run(key: string, handle: () => Answer | Promise<Answer>): Promise<Answer> {
    try {
      const answer = await handle();
      if (answer.status < 400) this.#outcomes.set(key, compact(answer));
      return answer;
    } catch (error) {
      if (isExpected(error) && unknownOutcomes.includes(error.code)) this.#outcomes.set(key, 'unknown');
      throw error;
    }
  }
}

/** A small buffer is a part of a much larger one, which it would keep in memory. So its text is kept instead. */
function compact(answer: Answer): Answer {
  const { json, headers, ...rest } = answer;
  if (!(json instanceof EncodedJson)) return answer;
  return { ...rest, headers: { ...headers, 'Content-Type': 'application/json' }, text: `${json.bytes}` };
}

function bytesOf({ json, text }: Answer): number {
  return json instanceof JsonBody ? json.size : estimateBytes([json, text], answerBytesMax);
}

/** What an agent remembers for all its ports. */
export interface Repeats {
  readonly ofClients: RepeatedRequests;
  /** Reports of cron jobs, and links in notifications. Their senders must not push out the answers to clients. */
  readonly ofSigned: RepeatedRequests;
}

const byAgent = new WeakMap<object, Repeats>();

/** `agent` is any object that the ports of one agent share. */
export function repeatsOf(agent: object): Repeats {
  return byAgent.getOrInsertComputed(agent, () => ({
    ofClients: new RepeatedRequests(),
    ofSigned: new RepeatedRequests(),
  }));
}
