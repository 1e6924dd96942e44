/** The schedule, the next deadline and the last runs of a cron job. */

import type { ApiCronJob } from '../../../proto/schema/api/applied.ts';
import { durationText } from '../../../proto/time/duration.ts';
import { ActionButton } from '../action/action.tsx';
import { request, withParams } from '../data/api.ts';
import { useSharedAddress } from '../data/notify-status.ts';
import { usePolled } from '../data/polled.ts';
import { mayOperate } from '../data/rights.ts';
import { agentNowWallMs } from '../data/status.ts';
import { Output } from './output.tsx';
import { When } from './since.tsx';
import { Status } from './status.tsx';
import { Table } from './table.tsx';

export function Job({ name }: { name: string }) {
  const [found] = usePolled<ApiCronJob[]>(withParams('/v1/cron-jobs', { name }));
  if (typeof found === 'string') return <p class="quiet">The schedule cannot be loaded: {found}</p>;
  const job = found?.[0];
  if (job === undefined) return null;
  const hasPassed = (time: string) => Date.parse(time) <= agentNowWallMs.value;
  const times = [
    ['Running since', job.RunningSince],
    [hasPassed(job.NextRun) ? 'Run was due' : 'Next run', job.NextRun],
    [hasPassed(job.LateAfter) ? 'Deadline was' : 'Next deadline', job.LateAfter],
  ] as const;
  return (
    <>
      <section class="panel">
        <h2>Schedule</h2>
        <dl class="facts">
          <dt>Runs</dt>
          <dd>
            <code>{job.Schedule}</code>, with a grace time of{' '}
            {durationText(job.GraceSeconds * 1_000, 'exact')}
          </dd>
          {times
            .filter(([, time]) => time !== '')
            .map(([title, time]) => [
              <dt key={title}>{title}</dt>,
              <dd key={`${title} time`}>
                <When ms={Date.parse(time)} isAhead />
              </dd>,
            ])}
          {mayOperate.value && <ReportUrl name={name} />}
        </dl>
      </section>
      <section>
        <h2>Last runs</h2>
        {job.Runs.length === 0 ? (
          <p class="quiet">The job has not reported a run yet.</p>
        ) : (
          <Runs runs={job.Runs} />
        )}
        {job.Status === 'passing' && <Output text={job.Output} lines={3} />}
      </section>
    </>
  );
}

function Runs({ runs }: { runs: ApiCronJob['Runs'] }) {
  return (
    <Table
      rows={runs}
      keyOf={({ Time, Result }) => `${Time} ${Result}`}
      columns={{
        Result: ({ Result }) => (
          <Status
            status={Result === 'succeeded' ? 'passing' : 'critical'}
            label={Result === 'late' ? 'missed its deadline' : Result}
          />
        ),
        Time: ({ Time }) => <When ms={Date.parse(Time)} />,
        Took: ({ Seconds }) => (Seconds === null ? null : durationText(Math.round(Seconds) * 1_000)),
        'Exit code': ({ ExitCode }) => ExitCode,
      }}
    />
  );
}

/** Shows the URL only on request, because whoever sees it can report for the job. */
function ReportUrl({ name }: { name: string }) {
  const address = useSharedAddress();
  const load = async () => (
    <code>{address + (await request<Record<string, string>>('/v1/cron-jobs/paths'))[name]}</code>
  );
  return (
    <>
      <dt>Reports to</dt>
      <dd>
        <ActionButton work={load}>Show the secret URL</ActionButton>
      </dd>
    </>
  );
}
