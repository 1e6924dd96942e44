/** Asks for the versions of many results at once, without their rows. */
import type { ReadTable } from '../../../proto/acl/read-rights.ts';
import { isExpected } from '../../../proto/errors.ts';
import type { ParamsOf, ReadMetadata, ReadOptions, ReadVersion, Rpc } from '../../../proto/rpc/rpc.ts';

/** Maximum number of queries that one `TABLE.versions` call accepts. */
const queriesPerCall = 500;
const timeoutMs = 2_000;

type CurrentVersion = ReadVersion & Pick<ReadMetadata, 'knownLeader' | 'lastContactMs'>;

/**
 * Returns the current version of each query's result, in the order of `queries`. The list is cut short if a
 * call fails.
 */
export async function currentVersions(
  rpc: Rpc,
  table: ReadTable,
  queries: ReadonlyArray<ParamsOf<`${ReadTable}.query`>['query']>,
  options: ReadOptions,
): Promise<CurrentVersion[]> {
  const found: CurrentVersion[] = [];
  try {
    for (let at = 0; at < queries.length; at += queriesPerCall) {
      const params = { queries: queries.slice(at, at + queriesPerCall), ...options };
      const { versions, epoch, knownLeader, lastContactMs } = await rpc.call(
        `${table}.versions`,
        params as never,
        {
          timeoutMs,
        },
      );
      for (const [index, rights] of versions)
        found.push({ index, rights, epoch, knownLeader, lastContactMs });
    }
  } catch (error) {
    if (!isExpected(error)) throw error;
  }
  return found;
}
