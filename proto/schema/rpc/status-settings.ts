/** RPC methods with which the web page edits the status page. */
import * as z from 'zod';
import { call, type Nothing, noParams } from './wire.ts';

export const statusSettingsRpc = {
  /** Returns the JSON of the applied `status_page`, or '', and its keys that belong to the web page. */
  'statusPage.read': call(noParams).returns<{ source: string; pageKeys: readonly string[] }>(),
  /**
   * `edit` is the JSON of `statusSettingsInput`. Rejects with INDEX_CHANGED if a key belongs to a file, or no
   * longer has the value that was seen. The `data` of a BAD_REQUEST can be `ApiFieldErrors`.
   */
  'statusPage.edit': call(
    z.object({ edit: z.string().max(1024 * 1024), by: z.string().max(256) }),
  ).returns<Nothing>(),
};
