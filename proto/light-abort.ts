/**
 * An AbortController for code that makes hundreds a second. In Node.js 20 an AbortSignal is expensive to create and to collect, and `abort`
 * makes a DOMException with a stack trace. Functions of Node.js do not accept this signal.
 */

/** The part of AbortSignal that both kinds have. Listeners are called at most once. */
export interface LightAbortSignal {
  readonly aborted: boolean;
  /** Undefined until it has aborted. */
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void, options?: { readonly once: true }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

const defaultReason = new Error('This operation was aborted');

export class LightAbortController implements LightAbortSignal {
  #reason: Error | undefined;
  #listeners: Array<() => void> = [];

  get signal(): LightAbortSignal {
    return this;
  }

  get aborted(): boolean {
    return this.#reason !== undefined;
  }

  get reason(): Error | undefined {
    return this.#reason;
  }

  /** Only the first call has an effect. */
  abort(reason = defaultReason): void {
    this.#reason ??= reason;
    // A listener may remove a later one.
    while (this.#listeners.length > 0) this.#listeners.shift()!();
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    if (!this.aborted) this.#listeners.push(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    const at = this.#listeners.indexOf(listener);
    if (at !== -1) this.#listeners.splice(at, 1);
  }
}
