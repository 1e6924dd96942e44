/**
 * The table of all kinds of parents. "Dependencies" in docs/reference/notifications.md describes them.
 *
 * A child waits for the slowest verdict about its parents. That is 10 s, plus `remote.failed_after` for a
 * remote host or site in `depends_on`, and up to 60 s for a target or the check of a program. It does not wait
 * for its own host or site, or for the hosts that should report it.
 */
import { declared } from './declared.ts';
import { kubernetesNode } from './kubernetes.ts';
import { link } from './link.ts';
import { member } from './member.ts';
import type { ParentKind } from './parent-kind.ts';
import { reporter } from './reporter.ts';

/** If two kinds give a child the same parent, the earlier kind words it. */
export const parentKinds: readonly ParentKind[] = [link, declared, reporter, kubernetesNode, member];
