/**
 * Tells the servers what Kubernetes plans for this host (`kubernetes_node`). That cannot wait for SIGTERM: an
 * autoscaler may cut the power without one, and the pod of a deleted Node can no longer read the API.
 */
import { findDeletedNodes, type NodeState, watchNode } from '../../../checks/kubernetes/watch-node.ts';
import { every } from '../../../proto/runtime/tasks/tasks.ts';
import { nodeNameKey, nodePhaseKey, nodeUidKey } from '../../../proto/schema/kubernetes-nodes.ts';
import { agentIdentity } from '../../link/journal/agent-identity.ts';
import type { AgentContext } from './context.ts';
import type { LocalParts } from './local.ts';
import type { ServerConnection } from './server-connection.ts';

/** How long a taint counts while the API cannot be read. The autoscaler may have removed it meanwhile. */
const unconfirmedMsMax = 5 * 60_000;
const deletedNodesIntervalMs = 60_000;

export function followKubernetesNode(
  context: AgentContext,
  { local }: LocalParts,
  connection: ServerConnection,
  name: string,
): void {
  const { host, logger, running } = context;
  const stopping = new AbortController();
  running.onStop(() => stopping.abort());
  const saved = local.store.value<{ name: string; uid: string; isCordoned?: boolean }>('kubernetes-node');
  let known: NodeState | null = null;
  let trustedUntilMs = host.clock.nowMs() + unconfirmedMsMax;
  let lastError = '';

  const update = (state: NodeState) => {
    if (state.uid === known?.uid && state.phase === known.phase) return;
    saved.write({ name, uid: state.uid, isCordoned: state.phase === 'cordoned' });
    if (state.phase === 'removing')
      logger.info(`Kubernetes is removing the Node ${name}, so nobody will be notified when this host stops`);
    else if (known?.phase === 'removing') logger.info(`the Node ${name} no longer counts as being removed`);
    known = state;
    describeHost(context, name, state);
    connection.sync.compareSoon();
  };
  const onError = (message: string) => {
    if (message !== lastError)
      logger.warn(
        `cannot watch the Kubernetes Node ${name}, so its removal would be notified as a failure: ${message}`,
      );
    lastError = message;
    if (known !== null && host.clock.nowMs() > trustedUntilMs) update({ ...known, phase: 'active' });
  };
  const onState = (state: NodeState | null) => {
    const uid = state?.uid ?? known?.uid;
    // A misspelled name must not look like a deleted Node.
    if (uid === undefined) return onError('there is no such Node; check kubernetes_node');
    trustedUntilMs = state === null ? Infinity : host.clock.nowMs() + unconfirmedMsMax;
    update(state ?? { uid, phase: 'removing' });
  };

  const onWatched = () => {
    if (lastError === '' || known === null) return;
    logger.info(`can watch the Kubernetes Node ${name} again`);
    lastError = '';
  };

  const before = saved.read();
  // After a quick reset, the servers learn of the reset before the agent can read the API.
  if (before?.name === name) update({ uid: before.uid, phase: before.isCordoned ? 'cordoned' : 'active' });
  void watchNode(host.checkHost, name, { onState, onWatched, onError }, stopping.signal);
  void reportDeletedNodes(context, connection, stopping.signal);
}

/**
 * Changes the identity that the agent sends with each sync. While its Node is being removed, the host acts as
 * one with `remote.sleeps` and `missing_after: never`: its silence is a shutdown, and it is not expected back.
 */
function describeHost(
  { config, host, identity }: AgentContext,
  name: string,
  { uid, phase }: NodeState,
): void {
  const nodeMeta = { ...config.nodeMeta, [nodeNameKey]: name, [nodeUidKey]: uid, [nodePhaseKey]: phase };
  const removal = { missingAfterMs: null, remote: config.remote && { ...config.remote, sleeps: true } };
  const described = { ...config, nodeMeta, ...(phase === 'removing' && removal) };
  Object.assign(identity, agentIdentity(described, identity.nodeId, host.limits));
}

/** A host that is off cannot see the deletion of its Node, so another host of its site looks for it. */
function reportDeletedNodes(
  { host, identity: { node, nodeId } }: AgentContext,
  { rpc }: ServerConnection,
  signal: AbortSignal,
): Promise<void> {
  return every({ clock: host.clock, signal, intervalMs: deletedNodesIntervalMs }, async () => {
    const { names } = await rpc.call('node.kubernetesDeleted', { node, nodeId, deleted: [] });
    if (names.length === 0 || signal.aborted) return;
    // The watch already logs why the API cannot be read.
    const deleted = await findDeletedNodes(host.checkHost, names, signal).catch(() => []);
    if (deleted.length > 0) await rpc.call('node.kubernetesDeleted', { node, nodeId, deleted });
  });
}
