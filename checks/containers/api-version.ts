/** Docker has deprecated the paths of its API that begin with no version. */
import type { HttpResponse } from '../../proto/runtime/check-host.ts';

/** Returns the start of a path, such as `/v1.47`, for the version that the engine names, or '' if it names none. */
export async function versionPrefix(get: (path: string) => Promise<HttpResponse>): Promise<string> {
  const version = (await get('/_ping')).headers['api-version'] ?? '';
  return /^\d+\.\d+$/.test(version) ? `/v${version}` : '';
}
