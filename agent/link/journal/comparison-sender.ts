/**
 * Sends all services and checks of this agent to the servers, which correct the catalog. A large node sends
 * several requests, because a server does nothing else while it decodes and applies one request.
 */
import { encode, isWithin } from '../../../proto/encoding/codec.ts';
import { ExpectedError, isExpected, retryAfterMsOf } from '../../../proto/errors.ts';
import { inputLimits } from '../../../proto/rpc/input-limits.ts';
import type { ResultOf, Rpc, RpcCalls } from '../../../proto/rpc/rpc.ts';
import type { Clock } from '../../../proto/runtime/host.ts';
import { estimateBytes } from '../../../proto/runtime/slices/size.ts';
import { sleep } from '../../../proto/runtime/tasks/notifier.ts';
import type { OwnCheck, OwnService } from '../../../proto/schema/catalog.ts';
import { affectsDiscovery } from '../../../proto/schema/check-labels.ts';
import type { ComparisonPart, IdRange, WorstChecks } from '../../../proto/schema/journal.ts';
import { comparedRowsMax } from '../../../proto/schema/limits.ts';

type Request = RpcCalls['journal.compare']['params'];
type Answer = ResultOf<'journal.compare'>;

interface Rows {
  readonly services: OwnService[];
  readonly checks: OwnCheck[];
}

type Part = Partial<Rows> & Omit<ComparisonPart, 'refusals'>;

export interface ComparisonPorts {
  readonly clock: Clock;
  readonly rpc: Rpc;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
}

/**
 * Size of all rows above which check outputs are shortened, so that a comparison fits into the node's rate
 * limit.
 */
const fullOutputsBytesMax = 8 * 1024 * 1024;
const shortOutputLength = 200;
/**
 * The rows of one request stay well below the servers' limits, which leaves room for the identity of the
 * node.
 */
const partBytesMax = inputLimits.usual.bytesMax / 4;
/** At most half of the values are keys. */
const partValuesMax = 1.5 * inputLimits.usual.keysMax;
/**
 * Maximum wait for the rate limit between two requests, because a new leader may allow the request sooner.
 */
const waitMsMax = 15_000;

/**
 * Sends the rows, and returns the sum of the corrections. Rejects if a request fails; the caller then starts
 * again.
 */
export async function sendComparison(ports: ComparisonPorts, whole: Request): Promise<Answer> {
  const { services } = whole;
  const isTooLarge = estimateBytes(whole, fullOutputsBytesMax) > fullOutputsBytesMax;
  // Shortening the outputs loses little: the servers only take an output if the catalog lacks the check or
  // has a different status for it.
  const checks = isTooLarge
    ? whole.checks.map((check) => ({ ...check, output: check.output.slice(0, shortOutputLength) }))
    : whole.checks;
  const parts = split(byService(whole.services, checks));
  if (parts.length === 1) return ports.rpc.call('journal.compare', { ...whole, checks });
  // Obsolete services go before obsolete checks, because a service without its checks would count as passing.
  const [first, ...others]: Part[] = [
    ...idRanges(services).map((serviceIds) => ({ serviceIds, isLast: false })),
    ...idRanges(checks).map((checkIds) => ({ checkIds, isLast: false })),
  ];
  let answer = await ports.rpc.call('journal.compare', { ...whole, services: [], checks: [], part: first });
  let { repairs } = answer;
  const send = async (list: readonly Part[]) => {
    for (const { services = [], checks = [], ...ids } of list) {
      // The servers ignore all parts if they have newer changes of this agent.
      if (answer.revision !== whole.revision) return;
      const { refusals } = answer;
      const part = { ...ids, ...(refusals && { refusals }) };
      answer = await sendWithinRateLimit(ports, { ...whole, services, checks, part });
      repairs += answer.repairs;
    }
  };
  await send(others);
  await send(replacingWorstChecks(parts, answer.worstChecks ?? []));
  return { ...answer, repairs };
}

/**
 * Returns the parts in such a form that a failing service never counts as healthy between two of them. The
 * catalog's worst check of a service is removed together with the arrival of that service. The worst check of
 * the node affects all services, so it is removed, or gets a better status, only after all services have
 * arrived. Another critical check of the node replaces it at once.
 */
function replacingWorstChecks(parts: readonly Rows[], worstChecks: WorstChecks): Part[] {
  const worst = new Map(worstChecks);
  const own = new Map(parts.flatMap(({ checks }) => checks).map((check) => [check.id, check]));
  const ofNode = own.get(worst.get('') ?? '');
  const improved =
    ofNode?.serviceId === '' && ['passing', 'warning'].includes(ofNode.status) ? ofNode : undefined;
  const hasSuccessor = parts[0]!.checks.some(
    (check) => check.serviceId === '' && check.status === 'critical' && affectsDiscovery(check),
  );
  const partOfNode = hasSuccessor ? 0 : parts.length - 1;
  const all = parts.map(({ services, checks }, at): Part => {
    const isLast = at === parts.length - 1;
    const serviceIds = [...services.map(({ id }) => id), ...(at === partOfNode ? [''] : [])];
    return {
      services,
      checks: checks.filter((check) => check !== improved),
      replacedCheckIds: serviceIds.flatMap((id) => worst.get(id) ?? []).filter((id) => !own.has(id)),
      isLast: isLast && improved === undefined,
    };
  });
  return improved === undefined ? all : [...all, { checks: [improved], isLast: true }];
}

/**
 * Waits for the rate limit instead of failing, because a comparison that always started again might never
 * end.
 */
async function sendWithinRateLimit(
  { clock, rpc, signal }: ComparisonPorts,
  request: Request,
): Promise<Answer> {
  while (!signal.aborted) {
    try {
      return await rpc.call('journal.compare', request);
    } catch (error) {
      if (!isExpected(error, 'RATE_LIMITED')) throw error;
      await sleep(clock, Math.min(waitMsMax, retryAfterMsOf(error) ?? waitMsMax), signal);
    }
  }
  throw new ExpectedError('STOPPING');
}

/**
 * Groups each service with its checks, after the checks of the node. A service must not arrive before these
 * checks, because it would count as passing. For the same reason, failing checks come first in a group.
 */
function byService(services: Request['services'], checks: Request['checks']): Rows[] {
  const ofNode: Rows = { services: [], checks: [] };
  const groups = new Map<string, Rows>(services.map((each) => [each.id, { services: [each], checks: [] }]));
  const rank = ({ status }: OwnCheck) => ['warning', 'passing'].indexOf(status);
  for (const check of checks.toSorted((a, b) => rank(a) - rank(b)))
    (groups.get(check.serviceId) ?? ofNode).checks.push(check);
  return [ofNode, ...groups.values()];
}

/**
 * Halves the groups until each half fits into one request. A group is divided only if it is too large by
 * itself.
 */
function split(groups: readonly Rows[]): Rows[] {
  const services = groups.flatMap((group) => group.services);
  const checks = groups.flatMap((group) => group.checks);
  const rows = { services, checks };
  if (fits(rows) || (groups.length === 1 && checks.length <= 1)) return [rows];
  if (groups.length > 1) return halves(groups).flatMap(split);
  return halves(checks).flatMap((half, at) => split([{ services: at === 0 ? services : [], checks: half }]));
}

/**
 * Divides the ids of the rows into ranges that each fit into one request, and together cover every possible
 * id.
 */
function idRanges(rows: ReadonlyArray<{ id: string }>): IdRange[] {
  const divide = (range: IdRange): IdRange[] => {
    if (range.ids.length <= 1 || isSmall(range)) return [range];
    const [low, high] = halves(range.ids);
    return [
      { ...range, ids: low, before: high[0] },
      { ...range, ids: high, from: high[0] },
    ].flatMap(divide);
  };
  return divide({ ids: rows.map(({ id }) => id).sort() });
}

function halves<Item>(items: readonly Item[]): [Item[], Item[]] {
  const middle = Math.ceil(items.length / 2);
  return [items.slice(0, middle), items.slice(middle)];
}

function fits(rows: Rows): boolean {
  return rows.services.length + rows.checks.length <= comparedRowsMax && isSmall(rows);
}

function isSmall(content: Rows | IdRange): boolean {
  return isWithin(encode(content), { bytesMax: partBytesMax, valuesMax: partValuesMax });
}
