/** Says in a question whether failures are notified again after the end of silences or of a plan. */
import type { ListedCheck, ListedNode, ListPage } from '../../../proto/schema/lists.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { type Params, requestInTurn, withParams } from '../data/api.ts';
import { useLive } from '../data/live.ts';
import { type Rows, remainingMutes } from '../data/remaining-mutes.ts';
import { scopeOf } from '../data/silence-match.ts';
import { silences } from '../data/silences.ts';
import { status } from '../data/status.ts';
import { formatTime } from '../text/time.ts';

const rowsMax = 1_000;
const shownMax = 4;

const isName = (pattern: string) => pattern !== '' && !/[*?]/.test(pattern);

/** Reads what the silences may cover. Resolves to null if that is more than one page of a list. */
async function readRows(ending: readonly ApiSilence[], stop: AbortSignal): Promise<Rows | null> {
  const read = <Row,>(list: string, params: Params) =>
    requestInTurn<ListPage<Row>>(
      withParams(`/v1/lists/${list}`, { ...params, limit: rowsMax, output: 0 }),
      stop,
    );
  const { Node = '', Service = '' } = ending.length === 1 ? ending[0]! : {};
  const [sites, named] = await Promise.all([
    read<ListedNode>('nodes', { kind: 'site' }),
    isName(Node) ? read<ListedNode>('nodes', { node: Node }) : undefined,
  ]);
  // The name of a site also stands for its members.
  const node = named?.Rows.some(({ Kind }) => Kind !== 'site') ? Node : '';
  const [nodes, checks] = await Promise.all([
    node === '' ? read<ListedNode>('nodes', {}) : named!,
    read<ListedCheck>('checks', { node, named: isName(Service) ? Service : '' }),
  ]);
  if ([sites, nodes, checks].some(({ Matching }) => Matching > rowsMax)) return null;
  return { nodes: [...sites.Rows, ...nodes.Rows], checks: checks.Rows };
}

export function AfterEnd({ ending }: { ending: readonly ApiSilence[] }) {
  const key = ending.map(({ ID }) => ID).join();
  const rows = useLive(key, { everyMs: Infinity, read: (stop) => readRows(ending, stop) });
  const left = rows && remainingMutes(ending, silences.value ?? [], rows, status.value?.Datacenter ?? '');
  if (!left) return <p>What fails there is notified, unless another silence or maintenance covers it.</p>;
  const lines = [
    ...left.silences.map(
      (each) =>
        `${each.Maintenance ? 'Maintenance' : 'Silence'} of “${scopeOf(each)}” until ${formatTime(Date.parse(each.ActiveUntil), Date.now())}, by ${each.By}: ${each.Reason}`,
    ),
    ...Array.from(left.modes, ([title, reason]) => `Maintenance of “${title}”: ${reason}`),
  ];
  if (lines.length === 0) return <p>What fails there is notified.</p>;
  return (
    <>
      <p>
        {left.coverAll ? (
          <>
            <b>Failures there stay silent,</b> because of:
          </>
        ) : (
          <>
            <b>Some failures there stay silent,</b> and the others are notified. Still in force:
          </>
        )}
      </p>
      <ul class="remaining">
        {lines.slice(0, shownMax).map((line) => (
          <li key={line}>{line}</li>
        ))}
        {lines.length > shownMax && <li>{lines.length - shownMax} more</li>}
      </ul>
    </>
  );
}
