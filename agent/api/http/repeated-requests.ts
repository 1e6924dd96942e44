/** Answers a change that is sent again with the same `Idempotency-Key` as before, without doing it twice. */

import { hash } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { estimateBytes } from '../../../proto/runtime/slices/size.ts';
import { secretOf } from './access/authorize.ts';
import { readMethods } from './access/blocked-requests.ts';
import { JsonBody } from './json/json-body.ts';
import type { ApiRequest } from './request.ts';
import type { ApiResponse } from './response.ts';

type Answer = ApiResponse<unknown>;

const answersMax = 200;
const keptMs = 5 * 60_000;
/** For a request and for its answer. */
const bodyBytesMax = 128 * 1024;

export class RepeatedRequests {
  #answers: LRUCache<string, Promise<Answer>> | undefined;

  /** Only a success is kept, because a refused request has done nothing. */
  answer(
    method: string,
    request: ApiRequest,
    handle: () => Answer | Promise<Answer>,
  ): Answer | Promise<Answer> {
    const given = request.headers['idempotency-key'];
    if (given === undefined || readMethods.has(method) || request.body.length > bodyBytesMax) return handle();
    // With the token in the key, nobody gets the answer to another person's request.
    const parts = [
      given,
      secretOf(request),
      method,
      request.path,
      `${request.query}`,
      hash('sha256', request.body),
    ];
    const key = hash('sha256', JSON.stringify(parts));
    this.#answers ??= new LRUCache({ max: answersMax, ttl: keptMs, ttlAutopurge: true });
    const answers = this.#answers;
    const known = answers.get(key);
    if (known !== undefined) return known;
    const answer = Promise.resolve().then(handle);
    answers.set(key, answer);
    const forget = () => answers.delete(key);
    answer.then((each) => (each.status < 300 && isSmall(each)) || forget(), forget);
    return answer;
  }
}

function isSmall({ json, text, write }: Answer): boolean {
  return (
    write === undefined &&
    !(json instanceof JsonBody) &&
    estimateBytes([json, text], bodyBytesMax) <= bodyBytesMax
  );
}
