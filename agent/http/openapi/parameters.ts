/** Descriptions of the query parameters that several route files have. */

export const consistency = {
  stale: 'Any server may answer.',
  consistent: 'The leader first confirms that it is still the leader.',
  max_stale: 'Maximum age of a stale answer, such as `10s`.',
  dc: 'Datacenter; only the one of the agent exists.',
};
export const blocking = {
  ...consistency,
  index: '`X-Consul-Index` of the last response: the request waits until the result has changed.',
  wait: 'Maximum time to wait, such as `5m`.',
};
export const filter = { filter: "Expression such as `Status == critical`, in Consul's filter language." };
export const catalogRead = {
  ...blocking,
  ...filter,
  'node-meta': 'Only nodes with this metadata, `KEY:VALUE`. Repeatable.',
  near: 'Sort by round-trip time from this node; `_agent` is the agent itself.',
};
export const eventFilter = {
  kind: 'Only events of this kind, such as `check.changed`. Repeatable, as are the next ones.',
  node: 'Name of a node.',
  service: 'Id of a service.',
  check: 'Id of a check.',
  status: 'New status or state.',
  tag: 'Tag of the service.',
  label: 'Label of the check, `KEY=VALUE`.',
  ...filter,
};
export const tag = { tag: 'Only instances with this tag. Repeatable.' };
export const maintenance = { enable: '`true` or `false`.', reason: 'Shown in the output of its check.' };
