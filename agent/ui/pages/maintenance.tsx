/** The table of planned maintenance, and the pages on which a plan is made or changed. */
import { useState } from 'preact/hooks';
import { mayMaintain } from '../data/rights.ts';
import { silences } from '../data/silences.ts';
import { MaintenanceForm } from '../maintenance/form.tsx';
import { type Plan, plansIn, subjectOfPlan } from '../maintenance/plans.ts';
import { PlanButtons } from '../parts/maintenance.tsx';
import { At, Relative } from '../parts/since.tsx';
import { Status } from '../parts/status.tsx';
import { type Columns, Table } from '../parts/table.tsx';
import { Turns } from '../parts/turns.tsx';
import { href, navigate, nodeHref } from '../route.ts';
import { lengthText } from '../text/plans.ts';

const columns: Columns<Plan> = {
  State: ([{ ActiveUntil }]) => (
    <Status status={ActiveUntil ? 'maintenance' : 'pending'} label={ActiveUntil ? 'running' : 'planned'} />
  ),
  What: (plan) =>
    plan.map(subjectOfPlan).map(({ name, title }, at) => (
      <>
        {at > 0 && ', '}
        {/[*?]/.test(name) ? name : <a href={nodeHref(name)}>{title}</a>}
      </>
    )),
  When: ([first]) => {
    const ms = Date.parse(first.ActiveUntil || first.Next);
    return (
      <>
        {first.ActiveUntil && 'until '}
        <At ms={ms} />, <Relative ms={ms} isAhead />
        <div class="quiet">{lengthText(first)}</div>
      </>
    );
  },
  Reason: ([{ Reason, By, Announcement }]) => (
    <>
      {Reason} <span class="quiet">by {By}</span>
      {Announcement && <div class="quiet">For customers: “{Announcement}”</div>}
    </>
  ),
  Actions: (plan) => <PlanButtons plan={plan} />,
};

/** `id` selects the form: for `new`, or for the plan with that silence. Without it, the page has the table. */
export function Maintenance({ id }: { id: string | undefined }) {
  const plans = silences.value && plansIn(silences.value);
  const title = id === undefined ? 'Maintenance' : id === 'new' ? 'Plan maintenance' : 'Change maintenance';
  return (
    <>
      <h1 tabIndex={-1}>{title}</h1>
      {plans && (id === undefined ? <Plans plans={plans} /> : <PlanForm key={id} id={id} plans={plans} />)}
    </>
  );
}

function Plans({ plans }: { plans: readonly Plan[] }) {
  return (
    <>
      <p class="quiet">During maintenance, nobody is notified, and the uptime does not fall.</p>
      <Turns />
      {mayMaintain.value && (
        <div class="actions">
          <a class="button primary" href={href('maintenance', 'new')}>
            Plan maintenance
          </a>
        </div>
      )}
      {plans.length === 0 ? (
        <p>Nothing is planned.</p>
      ) : (
        <Table rows={plans} keyOf={([{ ID }]) => ID} columns={columns} layout="plans" />
      )}
    </>
  );
}

function PlanForm({ id, plans }: { id: string; plans: readonly Plan[] }) {
  // The form keeps what was typed if the plan ends meanwhile.
  const [plan] = useState(() => plans.find((each) => each.some(({ ID }) => ID === id)));
  if (!mayMaintain.value) return <p>Your token may not plan maintenance.</p>;
  if (plan === undefined && id !== 'new') return <p>This plan is over, or was cancelled.</p>;
  return <MaintenanceForm plan={plan} onDone={() => navigate(href('maintenance'))} />;
}
