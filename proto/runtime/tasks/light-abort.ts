/**
 * A cheap replacement for AbortController, for code that creates hundreds per second. An
 * AbortSignal is expensive to create and to garbage-collect, and `abort` creates a DOMException with a stack
 * trace. Node.js's own functions do not accept the light signal.
 */

/**
 * The subset of AbortSignal that both the native and the light signal implement. Listeners are called at most
 * once.
 */
export interface LightAbortSignal {
  readonly aborted: boolean;
  /** Why the signal was aborted, or undefined if it has not been aborted. */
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
    // Take the listeners from the live list one at a time, because a listener may remove a later listener.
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
