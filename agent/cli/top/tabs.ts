/** The lists of `rollcall top`. */
import { formatAddress } from '../../../proto/text/address.ts';
import { notifiedText, outputOf } from '../../ui/text/problems.ts';
import { statusOf, textOf } from '../commands/checks.ts';
import { stateOf, typeOf } from '../commands/members.ts';
import { expectedLast } from '../commands/problems.ts';
import { ago } from '../output/age.ts';
import { formatEvidence } from '../output/format-evidence.ts';
import { firstLine } from '../output/table.ts';
import type { ClusterData } from './cluster-data.ts';

export interface Row {
  /** The selection follows it when the order changes. */
  readonly key: string;
  readonly cells: readonly string[];
  details(): string;
}

export interface Tab {
  readonly name: 'problems' | 'checks' | 'members' | 'events';
  readonly header: readonly string[];
  /** Columns that a narrow terminal leaves out. */
  readonly optional?: readonly string[];
  rows(data: ClusterData, nowMs: number): Row[];
}

export const tabs: readonly Tab[] = [
  {
    name: 'problems',
    header: ['Status', 'Node', 'Service', 'Check', 'Since', 'Output'],
    rows: ({ problems }, nowMs) =>
      expectedLast(problems.value?.Problems ?? []).map((problem) => ({
        key: problem.ID,
        cells: [
          problem.Expected ? `(${problem.Status})` : problem.Status,
          problem.Node,
          problem.ServiceName,
          problem.CheckName || problem.CheckID,
          ago(problem.Since, nowMs),
          firstLine(outputOf(problem)),
        ],
        details: () => `${notifiedText(problem)}\n\n${outputOf(problem)}`,
      })),
  },
  {
    name: 'checks',
    optional: ['Service'],
    header: ['Status', 'Node', 'Service', 'Check', 'Since', 'Output'],
    rows: ({ checks }, nowMs) =>
      (checks.value ?? []).map((check) => ({
        key: `${check.Node}/${check.CheckID}`,
        cells: [
          statusOf(check),
          check.Node,
          check.ServiceName,
          check.CheckID,
          ago(check.LastChange, nowMs),
          firstLine(textOf(check)),
        ],
        details: () => textOf(check),
      })),
  },
  {
    name: 'members',
    header: ['State', 'Node', 'Address', 'Type', 'DC'],
    rows: ({ members }) =>
      (members.value ?? [])
        // `failed` has the highest number.
        .toSorted((a, b) => b.Status - a.Status || a.Name.localeCompare(b.Name))
        .map((member) => ({
          key: member.Name,
          cells: [
            stateOf(member),
            member.Name,
            formatAddress({ host: member.Addr, port: member.Port }),
            typeOf(member),
            member.Tags.dc ?? '',
          ],
          details: () =>
            Object.entries(member.Tags)
              .map((tag) => tag.join('='))
              .join('\n'),
        })),
  },
  {
    name: 'events',
    optional: ['Service', 'Output'],
    header: ['Time', 'Kind', 'Node', 'Service', 'Check', 'Status', 'Output'],
    rows: ({ events }, nowMs) =>
      (events.value ?? []).map(({ Offset, Time, Kind, Node, Service, Check, To, Output, Evidence }) => ({
        key: String(Offset),
        cells: [ago(Time, nowMs), Kind, Node, Service, Check, To, firstLine(Output)],
        details: () => `Event ${Offset} at ${Time}\n${Evidence === null ? Output : formatEvidence(Evidence)}`,
      })),
  },
];
