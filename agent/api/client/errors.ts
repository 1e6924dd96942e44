/** An agent responded with an error status. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  /** HTTP status: 400 for an invalid request, 500 if the agent reaches no server. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }

  /** Whether the error is permanent, so that a retry would fail too. */
  get isFinal(): boolean {
    return this.status < 500 && this.status !== 429;
  }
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
