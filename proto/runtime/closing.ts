/**
 * Lets `await using` close a resource. An error in closing is ignored, because a `SuppressedError` would hide
 * the error of the block, with its code. So sync what you write to a file.
 */
export function closing<Resource extends { close(): Promise<unknown> }>(
  resource: Resource,
): Resource & AsyncDisposable {
  return Object.assign(resource, { [Symbol.asyncDispose]: () => resource.close().then(ignore, ignore) });
}

function ignore(): void {}
