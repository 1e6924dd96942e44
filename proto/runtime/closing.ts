/**
 * Lets `await using` close a resource. An error in closing is ignored, because a `SuppressedError` would hide
 * the error of the block, with its code. So call `sync` on a file that you have written, to learn of a failed write.
 */
export function closing<Resource extends { close(): Promise<unknown> }>(
  resource: Resource,
): Resource & AsyncDisposable {
  return Object.assign(resource, { [Symbol.asyncDispose]: () => resource.close().then(ignore, ignore) });
}

function ignore(): void {}

/** With `using`, calls `close` at the end of the block. `close` must not throw. */
export function atEnd(close: () => unknown): Disposable {
  return { [Symbol.dispose]: close };
}
