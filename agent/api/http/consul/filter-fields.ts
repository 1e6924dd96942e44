/**
 * Applies `?filter=` to data that only the agent has, such as its members. Catalog rows are filtered by the
 * servers instead.
 */
import { compileFilter, type Fields } from '../../../../proto/filter/filter.ts';
import { TimeSlices } from '../../../../proto/filter/time-slices.ts';
import type { Clock } from '../../../../proto/runtime/host.ts';
import type { ApiRequest } from '../request.ts';

export const memberFields: Fields = {
  Name: 'string',
  Addr: 'string',
  Port: 'number',
  Tags: 'texts',
  Status: 'number',
  ProtocolMin: 'number',
  ProtocolMax: 'number',
  ProtocolCur: 'number',
  DelegateMin: 'number',
  DelegateMax: 'number',
  DelegateCur: 'number',
};

/** Maximum CPU time that the filter of one request may use. */
const filterMsMax = 10_000;

/**
 * Returns the rows that match the request's filter. Rejects with BAD_REQUEST if the filter is wrong or takes
 * too much CPU time.
 */
export async function applyFilter<Row>(
  request: ApiRequest,
  clock: Clock,
  rows: readonly Row[],
  fields: Fields,
): Promise<readonly Row[]> {
  const expression = request.get('filter');
  if (expression === '') return rows;
  // Compiling a filter can be expensive, so only a caller with credentials has it validated for an empty
  // list.
  if (rows.length === 0 && !request.access.hasCredentials) return rows;
  const matches = compileFilter(expression, fields);
  const slices = new TimeSlices(clock, filterMsMax);
  const selected: Row[] = [];
  for (const row of rows) {
    if (slices.run(() => matches(row))) selected.push(row);
    await slices.next();
  }
  return selected;
}
