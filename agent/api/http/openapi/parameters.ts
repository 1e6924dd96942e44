/** Descriptions of the query parameters that several route files have. */

export const consistency = {
  stale: 'Let any server answer, and not only the leader. The response may be slightly out of date.',
  consistent: 'The leader first confirms that it is still the leader.',
  max_stale: 'Maximum age of a stale answer, such as `10s`.',
  dc: 'Name of the datacenter. Only the datacenter of this agent is accepted.',
};
export const blocking = {
  ...consistency,
  index:
    'The header `X-Consul-Index` of your last response. The request then waits until the result has changed.',
  wait: 'Maximum time to wait, such as `5m`.',
};
export const filter = {
  filter:
    "Return only the entries that match this expression in Consul's filter language, such as `Status == critical`.",
};
export const catalogRead = {
  ...blocking,
  ...filter,
  'node-meta': 'Only nodes with this metadata, `KEY:VALUE`. Repeatable.',
  near: 'Sort by round-trip time from this node; `_agent` is the agent itself.',
};
export const eventFilter = {
  kind: 'Only events of this kind, such as `check.changed`. Repeatable.',
  node: 'Only events of the node with this name. Repeatable.',
  site: 'Only events of this site and of what belongs to it. Repeatable.',
  service: 'Only events of the service with this id. Repeatable.',
  check: 'Only events of the check with this id. Repeatable.',
  status: 'Only events with this new status or state. Repeatable.',
  tag: 'Only events of services with this tag. Repeatable.',
  label: 'Only events of checks with this label, `KEY=VALUE`. Repeatable.',
  ...filter,
};
export const tag = { tag: 'Only instances with this tag. Repeatable.' };
export const maintenanceQuery = {
  enable: '`true` starts maintenance mode, and `false` ends it.',
  reason: 'Why maintenance is needed. The text becomes the output of the maintenance check.',
  for: 'A duration such as `1h`, after which the maintenance ends by itself. Default: no time limit.',
};
