/** Passes a reloaded configuration to the parts that use it. */

import type { AutoReload } from '../../config/reload/auto-reload.ts';
import { Reloader } from '../../config/reload/reloader.ts';
import type { Watches } from '../../local/watches/watches.ts';
import type { Cluster } from './cluster.ts';
import type { AgentContext } from './context.ts';
import type { LocalParts } from './local.ts';

export function makeReloader(
  { current, logger, readConfig }: AgentContext,
  { local, fleet }: LocalParts,
  { server, configure }: Cluster,
  watches: Watches,
  autoReload: AutoReload,
): Reloader {
  return new Reloader({
    logger,
    read: readConfig,
    apply: (next) => {
      const difference = current.update(next);
      const items = local.apply(current.config);
      fleet.reload();
      configure(current.config);
      watches.configure(current.config.watches);
      logger.setLevel(current.config.logLevel);
      autoReload.set(current.config.autoReload);
      const isApplied = Boolean(server?.appliedNotify());
      // Applied receivers may read files, whose content may have changed.
      if (isApplied || difference.live.includes('notify')) server?.reload();
      const ignored = (isApplied ? current.config.notifyFiles : []).map(
        (file) => `${file}: warning: notify: is ignored, because the rules of \`rollcall apply\` win`,
      );
      const warnings = [...next.warnings, ...ignored];
      const live = difference.live.filter((key) => !isApplied || key !== 'notify');
      return { items, ...difference, live, ...(warnings.length > 0 && { warnings }) };
    },
    // Nothing has stopped working, because the agent continues with its last valid configuration.
    report: (problem) => local.services.agentChecks.reportConfig('files', problem),
  });
}
