/** A secondary index of the catalog that reads `depends_on` backwards, from a parent to what depends on it. */

import type { CheckRow, NodeRow } from '../../../proto/schema/catalog.ts';
import { type Dependency, dependenciesOf } from '../../../proto/schema/check-labels.ts';
import { isHostDependency } from '../../../proto/schema/kubernetes-nodes.ts';
import { ValueIndex } from './value-index.ts';

/** Node metadata key whose value lists the nodes that this node depends on, separated by commas. */
export const nodeDependenciesKey = 'depends_on';

/** As the service of a parent, finds what depends on any service of that node. */
export const anyService = '/';

export class Dependents {
  readonly #index = new ValueIndex();
  #version = 0;

  /** Rises with each change. It differs between servers. */
  get version(): number {
    return this.#version;
  }

  updateNode(node: string, ...rows: [before: NodeRow | undefined, after: NodeRow | undefined]): void {
    const [before = [], after = []] = rows.map((row) =>
      row?.meta?.[nodeDependenciesKey]?.split(',').map((name) => keyOf({ node: name.trim() })),
    );
    this.#replace(node, '', before, after);
  }

  updateCheck(node: string, before: CheckRow | undefined, after: CheckRow | undefined): void {
    if (before?.definition.DependsOn === after?.definition.DependsOn) return;
    const keysOf = (row: CheckRow | undefined) =>
      dependenciesOf(row).flatMap((parent) => {
        if (parent.service !== '')
          return [keyOf({ ...parent, check: '' }), keyOf({ node: parent.node, service: anyService })];
        if (isHostDependency(parent)) return keyOf(parent);
        // A check is also down while its node is.
        return parent.node === ''
          ? keyOf({ ...parent, node })
          : [keyOf(parent), keyOf({ node: parent.node })];
      });
    this.#replace(node, (after ?? before)!.id, keysOf(before), keysOf(after));
  }

  #replace(node: string, check: string, before: readonly string[], after: readonly string[]): void {
    if (before.join() === after.join()) return;
    this.#index.replaceAll(JSON.stringify([node, check]), before, after);
    this.#version += 1;
  }

  has(parent: Partial<Dependency>): boolean {
    return this.#index.count(keyOf(parent)) > 0;
  }

  /** Yields the checks and nodes that name this parent. The check of a node is ''. */
  *of(parent: Partial<Dependency>): Generator<[node: string, check: string]> {
    for (const names of this.#index.nodes(keyOf(parent)).keys()) yield JSON.parse(names);
  }
}

function keyOf({ node = '', service = '', check = '' }: Partial<Dependency>): string {
  return JSON.stringify([node, service, check]);
}
