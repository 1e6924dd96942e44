/** Encodes JSON of any size without blocking the thread, which also runs Raft or checks. */
import type { Clock } from '../../../../proto/runtime/host.ts';
import { lazyImport } from '../../../../proto/runtime/lazy-import.ts';
import { isContainer, smallBytesMax, wholeBytesMax } from '../../../../proto/runtime/slices/pieces.ts';
import { runStep } from '../../../../proto/runtime/slices/scheduler.ts';
import { estimateBytes } from '../../../../proto/runtime/slices/size.ts';
import { type EditJson, EncodedJson, type JsonBody } from './json-body.ts';

const largeJson = lazyImport(() => import('./large-json.ts'));

/**
 * Encodes `value` as a response body. The caller must not change `value` afterwards. With `pretty`, the text
 * is indented by four spaces and ends with a newline, as in Consul. `edit` transforms the JSON text. For a
 * large body, `edit` is called once per chunk of text, and no chunk ends between a key and its string value.
 */
export function encodeJson(
  clock: Clock,
  value: unknown,
  pretty = false,
  edit: EditJson = (text) => text,
): JsonBody | Promise<JsonBody> {
  const whole = () => new EncodedJson(edit(jsonText(value, pretty)));
  if (estimateBytes(value, smallBytesMax) <= smallBytesMax) return whole();
  return runStep(clock, async () => {
    if (!isContainer(value) || estimateBytes(value, wholeBytesMax) <= wholeBytesMax) return whole();
    return (await largeJson()).encodeLargeJson(clock, value, pretty, edit);
  });
}

/** Encodes a small value in one step. See `encodeJson` for `pretty`. */
export function jsonText(value: unknown, pretty: boolean): string {
  return pretty ? `${JSON.stringify(value, null, 4)}\n` : JSON.stringify(value);
}
