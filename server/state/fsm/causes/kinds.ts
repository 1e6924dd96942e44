/** The table of all kinds of parents. "Dependencies" in docs/reference/notifications.md describes them. */
import { declared } from './declared.ts';
import { kubernetesNode } from './kubernetes.ts';
import { link } from './link.ts';
import { member } from './member.ts';
import type { ParentKind } from './parent-kind.ts';
import { reporter } from './reporter.ts';

/** If two kinds give a child the same parent, the earlier kind words it. */
export const parentKinds: readonly ParentKind[] = [link, declared, reporter, kubernetesNode, member];
