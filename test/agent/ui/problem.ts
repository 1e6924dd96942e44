import type { ApiProblemList } from '../../../agent/api/http/notify/problems-schemas.ts';
import type { ApiProblem } from '../../../proto/schema/api/problem.ts';

export function problem(fields: Partial<ApiProblem> = {}): ApiProblem {
  return {
    ID: `${fields.Node}/${fields.CheckID}`,
    Kind: 'check',
    Severity: 'critical',
    Status: 'critical',
    Node: 'web-1',
    ServiceID: '',
    ServiceName: '',
    CheckID: '',
    CheckName: '',
    Labels: {},
    Since: '2026-12-21T03:12:00.000Z',
    Output: '',
    Causes: [],
    Paused: '',
    Expected: false,
    Opened: 1,
    Suppressed: '',
    Notified: [],
    Withheld: null,
    AcknowledgedBy: '',
    ...fields,
  };
}

export const noProblems: ApiProblemList = {
  Problems: [],
  Nodes: { Alive: 5, Expected: 5 },
  Services: [],
  Offset: 0,
  Log: 'log-1',
};
