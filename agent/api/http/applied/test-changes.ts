/** `PUT /v1/apply/test` with lists of definitions. */
import { ExpectedError } from '../../../../proto/errors.ts';
import type { ResultOf } from '../../../../proto/rpc/rpc.ts';
import type { DefinitionSource } from '../../../../proto/schema/rpc/applied.ts';
import type { ApiRequest } from '../request.ts';
import type { RouteContext } from '../route.ts';
import type { ApiChangesTest } from './apply-schemas.ts';

export async function testChanges(
  definitions: DefinitionSource[],
  request: ApiRequest,
  { rpc, config }: RouteContext,
): Promise<ApiChangesTest> {
  const [prune, isForPage] = [request.flag('prune'), request.flag('for-page')];
  const params = { definitions, prune, isForPage, through: config().nodeName, by: request.get('by') };
  let checks: ResultOf<'fleet.test'>['checks'] | undefined;
  for await (const item of rpc.stream('fleet.test', params, { signal: request.signal })) ({ checks } = item);
  if (checks === undefined) throw new ExpectedError('TIMEOUT', 'the test has ended without a result');
  const Tests = checks.map(({ kind, name, check, answers }) => ({
    Kind: kind,
    Name: name,
    CheckID: check,
    // Hosts answer in any order, but equal tests should print the same.
    Answers: answers
      .map(({ status, output, inMaintenance, count, names }) => ({
        Status: status,
        Output: output,
        InMaintenance: inMaintenance,
        Count: count,
        Names: names.toSorted(),
      }))
      .sort((a, b) => b.Count - a.Count || (a.Names[0]! < b.Names[0]! ? -1 : 1)),
  }));
  return { Tests };
}
