/** An agent responded with an error status. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  /** HTTP status: 400 for an invalid request, 500 if the agent reaches no server. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }

  /** Another attempt would fail too. */
  get isFinal(): boolean {
    return this.status < 500 && this.status !== 429;
  }
}

/** No agent responded. `cause` is the error of `fetch`. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError';
}

/** The message of `fetch` is only "fetch failed"; the reason is in the cause. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error && error.cause.message !== '' ? error.cause.message : error.message;
}
