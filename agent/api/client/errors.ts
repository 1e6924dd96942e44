/** An agent, or a proxy in front of it, responded with an error status. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  /** HTTP status: 400 for an invalid request, 500 if the agent reaches no server. */
  readonly status: number;
  readonly #isOfAgent: boolean;

  constructor(status: number, message: string, isOfAgent = true) {
    super(message);
    this.status = status;
    this.#isOfAgent = isOfAgent;
  }

  /**
   * Whether the error is permanent, so that a retry would fail too. That of a proxy is not: Traefik answers 404
   * while the agent's container is replaced.
   */
  get isFinal(): boolean {
    return this.#isOfAgent && this.status < 500 && this.status !== 429;
  }
}

export function requestErrorOf({ status, headers }: Response, body: string): RequestError {
  // An agent names the error, or the event log if the offset is wrong.
  if (headers.has('x-rollcall-error') || headers.has('x-rollcall-log'))
    return new RequestError(status, body || `HTTP status ${status}`);
  const line = body.trimStart().startsWith('<') ? '' : body.trim().split('\n')[0]!.slice(0, 200);
  return new RequestError(status, `HTTP status ${status}${line && `: ${line}`}`, false);
}

/** No agent responded. `cause` is the error of `fetch`, if it has failed by itself. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
}

/**
 * Returns an error's message, preferring that of its cause. The message of a `fetch` error is only "fetch
 * failed".
 */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error && error.cause.message !== '' ? error.cause.message : error.message;
}
