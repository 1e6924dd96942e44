import { apply, callLeader } from '../system/applying.ts';
import { siteOf } from './cluster.ts';
import { started } from './scenario.ts';

/** The job `backup` is late 70 s after its last report. */
export async function startedWithJob() {
  const context = await started({ servers: 1, hosts: { ...siteOf('lisbon', 2), r1: {} } });
  const { cluster, system, run } = context;
  await apply(system, { cron_jobs: [{ name: 'backup', every: '1m', grace: '10s' }] });
  const secret = (await callLeader(system, 'cron.secrets', {})).secrets[0]![1];
  const fields = { secret, body: '', runId: '', isPost: false };
  const report = async (host: string, signal: 'success' | 'fail' = 'success') => {
    void cluster.host(host).api!.cronReports.submit({ ...fields, signal });
    await run(2_000);
  };
  return { ...context, report, fields };
}
