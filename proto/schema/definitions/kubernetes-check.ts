/** The keys of the check type `kubernetes`. */
import * as z from 'zod';
import { checkTypeSchema } from './check-type.ts';
import { duration } from './duration.ts';
import { excludeKey, type ItemPattern } from './pattern.ts';

export const kubernetes = checkTypeSchema({
  type: 'kubernetes',
  chosenBy: ['kubernetes'],
  timetable: 'required',
  timeoutMs: 30_000,
  keys: {
    kubernetes: z
      .string()
      .optional()
      .describe(
        'The nodes and workloads of a Kubernetes cluster to watch: `*`, or a pattern for `namespace/name`, such as `shop/*`.',
      ),
    kubeconfig: z
      .string()
      .optional()
      .describe("Path of a kubeconfig file; default: the service account of the agent's pod."),
    kubernetes_grace: duration
      .optional()
      .describe(
        'How long a pod may take until it works. The other time limits change in proportion; default: 10m.',
      ),
    exclude: excludeKey,
  },
  spec(
    { kubernetes: include = '', exclude = [], kubeconfig = '', kubernetes_grace: graceMs = 600_000 },
    refuse,
  ) {
    const includeError = patternError(include);
    if (includeError) refuse('kubernetes', includeError);
    for (const text of exclude.map(String)) {
      const error = patternError(text);
      if (error) refuse('exclude', `has "${text}", which ${error}`);
    }
    if (kubeconfig !== '' && !kubeconfig.startsWith('/')) refuse('kubeconfig', 'must be an absolute path');
    if (graceMs < 5_000) refuse('kubernetes_grace', 'must be at least 5s');
    // Even a single name is a pattern, because a Deployment and a CronJob can share it.
    const pattern: ItemPattern = { include, exclude: exclude.map(String) };
    return { pattern, kubeconfigFile: kubeconfig, graceMs };
  },
});

/** Says why no object can match a pattern. The Helm chart has the same rules in `configmap.yaml`. */
function patternError(text: string): string | undefined {
  if (!/^[a-z\d*][a-z\d.*-]*(?:\/[a-z\d*][a-z\d.*-]*){0,2}$/.test(text) || !/[*/]/.test(text))
    return 'must be NAMESPACE/NAME or a pattern in lower case, such as "shop/web", "shop/*" or "node/*"';
  // Any kind can own pods, so only what `kubectl` accepts in place of a kind is known to be wrong.
  const wrongKind =
    /^(?:[^/]*[*.-][^/]*|deploy|sts|ds|cj|rs|po|(?:deployment|statefulset|daemonset|cronjob|job|pod)s)\/.*\//;
  if (wrongKind.test(text))
    return 'must be NAMESPACE/NAME, or begin with the kind deployment, statefulset, daemonset, cronjob or another one in full, such as job';
  return undefined;
}
