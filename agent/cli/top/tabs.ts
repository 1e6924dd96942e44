/** The lists of `rollcall top`. */

import { about } from '../../../proto/schema/event-time.ts';
import { causeOf } from '../../../proto/wording/check-output.ts';
import { eventOutputText } from '../../../proto/wording/event-output.ts';
import { shownCheckId } from '../../../proto/wording/plain-words.ts';
import { notifiedText } from '../../../proto/wording/problem-summary.ts';
import { outputOf } from '../../api/text/problems.ts';
import { isOutdated } from '../listed-nodes.ts';
import { addressOf, remoteCells, remoteHeader, stateOf, typeOf } from '../member-list.ts';
import { ago } from '../output/age.ts';
import { formatEvidence } from '../output/format-evidence.ts';
import { firstLine } from '../output/table.ts';
import type { ClusterData, TabName } from './cluster-data.ts';

export interface Row {
  /** Identifies the row, so that it stays selected when the order of the rows changes. */
  readonly key: string;
  readonly cells: readonly string[];
  details(): string;
}

export interface Tab {
  readonly name: TabName;
  readonly header: readonly string[];
  /** Columns that a narrow terminal leaves out. */
  readonly optional?: readonly string[];
  /** Number of columns at the end that are left out while no row has a value in them. Default: 0. */
  readonly sparse?: number;
  /** Returns the tab's rows that match the filter. */
  rows(data: ClusterData, nowWallMs: number, filter: string): Row[];
  /** Returns the total number of matching rows, for tabs where `rows` returns only the first page. */
  matching?(data: ClusterData): number | undefined;
}

export const tabs: readonly Tab[] = [
  {
    name: 'problems',
    header: ['Status', 'Node', 'Service', 'Check', 'Since', 'Output'],
    matching: ({ problems }) => problems.value?.Matching,
    rows: ({ problems }, nowWallMs) =>
      (problems.value?.Rows ?? []).map(({ Problem: problem }) => ({
        key: problem.ID,
        cells: [
          problem.Expected ? `(${problem.Status})` : problem.Status,
          problem.Node,
          problem.ServiceName,
          problem.CheckName || problem.CheckID,
          about(problem.SinceEstimated) + ago(problem.CriticalSince ?? problem.Since, nowWallMs),
          firstLine(outputOf(problem)),
        ],
        details: () => `${notifiedText(problem)}\n\n${outputOf(problem)}`,
      })),
  },
  {
    name: 'checks',
    optional: ['Service'],
    header: ['Status', 'Node', 'Service', 'Check', 'Since', 'Output'],
    matching: ({ checks }) => checks.value?.Matching,
    rows: ({ checks }, nowWallMs) =>
      (checks.value?.Rows ?? []).map(({ Node, NodeState, ID, Status, ServiceName, Since, Notes, Output }) => {
        const text = Status === 'maintenance' ? Notes : Output;
        return {
          key: `${Node}/${ID}`,
          cells: [
            isOutdated(ID, NodeState === 'failed') ? `was ${Status}` : Status,
            Node,
            ServiceName,
            shownCheckId(ID),
            ago(Since, nowWallMs),
            causeOf(text),
          ],
          details: () => text,
        };
      }),
  },
  {
    name: 'members',
    header: ['State', 'Node', 'Address', 'Type', 'DC', ...remoteHeader],
    optional: ['DC', 'Server'],
    sparse: remoteHeader.length,
    rows: ({ members }, nowWallMs, filter) =>
      (members.value ?? [])
        // Sort failed members first: `failed` has the highest status number.
        .toSorted((a, b) => b.Status - a.Status || a.Name.localeCompare(b.Name))
        .map((member) => ({
          key: member.Name,
          cells: [
            stateOf(member),
            member.Name,
            addressOf(member),
            typeOf(member),
            member.Tags.dc ?? '',
            ...remoteCells(member, (time) => ago(time, nowWallMs)),
          ],
          details: () =>
            Object.entries(member.Tags)
              .map((tag) => tag.join('='))
              .join('\n'),
        }))
        .filter(({ cells }) => cells.some((cell) => cell.toLowerCase().includes(filter.toLowerCase()))),
  },
  {
    name: 'events',
    optional: ['Service', 'Output'],
    header: ['Time', 'Kind', 'Node', 'Service', 'Check', 'Status', 'Output'],
    rows: ({ events }, nowWallMs) =>
      (events.value ?? []).map(({ Offset, Time, Kind, Node, Service, Check, To, Output, Evidence }) => ({
        key: String(Offset),
        cells: [
          ago(Time, nowWallMs),
          Kind,
          Node,
          Service,
          Check,
          To,
          firstLine(eventOutputText({ Kind, Node, To, Output })),
        ],
        details: () => {
          // Show the output instead of the evidence if the event has no evidence, or if it reports the return
          // of a node or names its author. The output then says in words what the evidence contains.
          const { By } = Object(Evidence) as { By?: string };
          const showsOutput =
            Evidence === null || (To === 'alive' && Output !== '') || (By && Output.includes(By));
          return `Event ${Offset} at ${Time}\n${showsOutput ? Output : formatEvidence(Evidence)}`;
        },
      })),
  },
];
