/**
 * Groups containers into the items that a check reports. Compose and Swarm replace containers and give them
 * new names, so their item is the service. Every other container is an item of its own.
 */
import type { ListedContainer } from './engine.ts';

export interface Membership {
  /** The name of the item: `shop-web` for the container `shop-web-1` of Compose. */
  readonly item: string;
  /** The same for a container and its replacements, and different for the other replicas of its service. */
  readonly replica: string;
  /** The name of the container, without the prefix that Compose adds during a replacement. */
  readonly name: string;
  /** A `command` is a container of `compose run`. */
  readonly kind: 'container' | 'command' | 'swarm';
}

export function membershipOf({ name, labels }: Pick<ListedContainer, 'name' | 'labels'>): Membership {
  const swarmService = labels['com.docker.swarm.service.name'];
  if (swarmService !== undefined)
    return { item: swarmService, replica: name.replace(/\.[^.]+$/, ''), name, kind: 'swarm' };
  const [project, service, number, oneOff] = ['project', 'service', 'container-number', 'oneoff'].map(
    (key) => labels[`com.docker.compose.${key}`],
  );
  if (oneOff === 'True') return { item: name, replica: name, name, kind: 'command' };
  // Project and service are not enough: every container inherits these labels from an image that Compose has
  // built.
  if (!project || !service || !number) return { item: name, replica: name, name, kind: 'container' };
  const finalName = name.replace(/^[0-9a-f]{12}_/, '');
  return { item: `${project}-${service}`, replica: finalName, name: finalName, kind: 'container' };
}

/** Returns the items that Compose starts before the container with these labels. */
export function dependenciesOf(labels: ListedContainer['labels']): string[] {
  // The label looks like `db:service_healthy:false,migrate:service_completed_successfully:false`.
  const entries = labels['com.docker.compose.depends_on']?.split(',').filter(Boolean) ?? [];
  return entries.map((entry) => `${labels['com.docker.compose.project']}-${entry.split(':')[0]}`);
}

/**
 * Returns the container that counts among those of one replica: one that runs, one that is about to, or the
 * newest.
 */
export function currentOf<Each extends ListedContainer>(containers: readonly Each[]): Each {
  const rank = ({ state }: Each) => ['created', 'running'].indexOf(state);
  return containers.toSorted((a, b) => rank(b) - rank(a) || b.createdWallMs - a.createdWallMs)[0]!;
}
