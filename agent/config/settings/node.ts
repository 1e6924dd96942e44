/** The identity of this node. */

import { assert } from '../../../proto/assert.ts';
import { isUuid } from '../../../proto/parse/uuid.ts';
import { nodeMeta, nodeNamePattern, nodeNameRule } from '../../../proto/schema/node-meta.ts';
import { setting } from '../setting.ts';
import { text } from './value-types.ts';

export const nodeSettings = {
  nodeName: setting({
    key: 'node_name',
    description: 'Name of this node, unique in the cluster; default: the host name.',
    schema: text((value) => (nodeNamePattern.test(value) ? '' : nodeNameRule)),
    convert: (name) => {
      assert(name !== undefined, 'the host has no name, and node_name is not set');
      return name;
    },
    reload: 'restart',
  }),
  /**
   * The UUID set with `node_id`. If it is null, the agent uses the id stored in its data directory, which it
   * generates at the first start.
   */
  nodeId: setting({
    key: 'node_id',
    description: 'UUID of this node; default: generated once and stored in data_dir.',
    schema: text((value) => (isUuid(value) ? '' : 'must be a UUID')),
    convert: (id) => id?.toLowerCase() ?? null,
    reload: 'restart',
  }),
  nodeMeta: setting({
    key: 'node_meta',
    description: 'Metadata of this node, shown in the catalog.',
    schema: nodeMeta,
    convert: (meta) => meta ?? {},
    reload: 'restart',
  }),
  kubernetesNode: setting({
    key: 'kubernetes_node',
    description:
      'For a remote agent in a pod: the name of its Node. Nobody is notified when Kubernetes removes that Node.',
    schema: text((value) =>
      /^[a-z0-9][a-z0-9.-]{0,252}$/.test(value)
        ? ''
        : 'must be the name of a Node, as `kubectl get nodes` shows it',
    ),
    convert: (name) => name ?? null,
    reload: 'restart',
  }),
  datacenter: setting({
    key: 'datacenter',
    description: 'Name of the datacenter. All agents of a cluster must have the same name here.',
    schema: text((value) => (/^[A-Za-z0-9_-]{1,64}$/.test(value) ? '' : 'must have 1 to 64 of a-z 0-9 _ -')),
    default: 'dc1',
    convert: (name) => name.toLowerCase(),
    reload: 'restart',
  }),
};
