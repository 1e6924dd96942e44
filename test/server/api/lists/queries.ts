import type { ListQuery, ProblemQuery } from '../../../../proto/rpc/rpc.ts';

const page = {
  node: '',
  service: '',
  check: '',
  text: '',
  offset: 0,
  limit: 100,
  outputMax: 500,
  inGroup: '',
};

export function listQuery(fields: Partial<ListQuery> = {}): ListQuery {
  const all = {
    named: '',
    types: [],
    recorded: false,
    statuses: [],
    tag: '',
    label: '',
    group: '',
    withChoices: false,
  };
  return { ...page, kind: '', ...all, ...fields };
}

export function problemQuery(fields: Partial<ProblemQuery> = {}): ProblemQuery {
  return { ...page, expected: null, grouped: false, ...fields };
}
