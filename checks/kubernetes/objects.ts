/**
 * What all objects of the Kubernetes API have in common. In this folder, each point in time is in Unix
 * milliseconds on the clocks of the cluster, so a wrong clock of the agent changes no verdict.
 */
import { withoutMiddle } from '../../proto/text/shorten.ts';
import type { ItemResult } from '../types/check-type.ts';

export interface Metadata {
  readonly name: string;
  readonly namespace?: string;
  readonly uid: string;
  readonly generation?: number;
  readonly creationTimestamp: string;
  readonly deletionTimestamp?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly ownerReferences?: ReadonlyArray<{ kind: string; name: string; controller?: boolean }>;
  readonly managedFields?: ReadonlyArray<{ time?: string; fieldsV1?: object }>;
}

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

export interface Timing {
  readonly nowMs: number;
  readonly limits: Limits;
  /** Whether the check has no memory of an earlier run. */
  readonly isFirstRun: boolean;
}

export interface Finding extends Omit<ItemResult, 'name'> {
  /** The UID of the object whose newest warning event has the reason, if its status does not. */
  readonly eventsOf?: string | undefined;
}

export type Limits = ReturnType<typeof limitsOf>;

/** Returns how long each state may last before it is a problem. `graceMs` is 10 minutes by default. */
export function limitsOf(graceMs: number) {
  // Applications that start slowly are no reason to report a dead node later.
  const shortMs = Math.min(graceMs, 600_000);
  return {
    podMs: graceMs,
    outageMs: graceMs / 2,
    crashingMs: graceMs / 2,
    crashPauseMs: graceMs * 1.5,
    lateJobMs: graceMs * 1.5,
    nodeMs: shortMs / 5,
    rebootMs: graceMs * 1.5,
    apiMs: shortMs * 0.15,
    /** The good time that ends a single failure, and that which ends a series of failures. */
    recoveryMs: shortMs / 5,
    steadyMs: graceMs / 2,
    /** The time in which an operator replaces a pod that has gone. */
    replaceMs: graceMs / 10,
  };
}

/** The result for an object that is not healthy, but is no problem yet. An earlier problem stays open. */
export function undecided(output: string): Finding {
  return { status: 'passing', output, isInconclusive: true };
}

/** Parses a timestamp of the API. A missing one becomes 0. */
export function timeOf(text: string | undefined): number {
  return text ? Date.parse(text) : 0;
}

export function conditionOf(
  status: { readonly conditions?: readonly Condition[] },
  type: string,
): Condition | undefined {
  return status.conditions?.find((condition) => condition.type === type);
}

/** Returns the name of an item, such as `deployment/shop/web`. */
export function idOf(kind: string, { namespace, name }: Pick<Metadata, 'name' | 'namespace'>): string {
  return `${kind.toLowerCase()}/${namespace}/${name}`;
}

export interface OwnerName {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** Whether this is a static pod, which its kubelet runs from a file. */
  readonly isStatic: boolean;
}

/** The kinds that own their pods through ReplicaSets, with the label whose value ends the name of such a set. */
export const hashLabels = { Deployment: 'pod-template-hash', Rollout: 'rollouts-pod-template-hash' };

/** Returns the controller of a pod or Job. A static pod, and an object without a controller, own themselves. */
export function ownerOf(
  ownKind: string,
  { name, namespace = '', labels, ownerReferences }: Metadata,
): OwnerName {
  const owner = ownerReferences?.find(({ controller }) => controller);
  const isStatic = owner?.kind === 'Node';
  if (owner === undefined || isStatic) return { kind: ownKind, namespace, name, isStatic };
  for (const [kind, label] of Object.entries(hashLabels)) {
    const suffix = `-${labels?.[label]}`;
    if (owner.kind === 'ReplicaSet' && owner.name.endsWith(suffix))
      return { kind, namespace, name: owner.name.slice(0, -suffix.length), isStatic };
  }
  return { kind: owner.kind, namespace, name: owner.name, isStatic };
}

/** Appends a message of Kubernetes, if there is one, as a single short line. */
export function withMessage(text: string, message = ''): string {
  const line = withoutMiddle(
    message
      .replace(/\s+/g, ' ')
      .replace(/[.: ]{1,3}$/, '')
      // Each refused pod has another random name.
      .replace(/^.*?pods "\S+" is forbidden: /, '')
      .trim(),
    400,
  );
  return line === '' ? text : `${text}: ${line}`;
}

export function newest<Item extends { readonly createdMs: number }>(
  items: readonly Item[],
): Item | undefined {
  return items.length === 0 ? undefined : items.reduce((a, b) => (b.createdMs > a.createdMs ? b : a));
}
