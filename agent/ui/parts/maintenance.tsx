/** The maintenance and the buttons on the page of a website, device, cron job, host or site. */

import type { ComponentChildren } from 'preact';
import type { ApiDefinition } from '../../../proto/schema/api/definitions.ts';
import type { ListedNode } from '../../../proto/schema/lists.ts';
import type { ApiSilence } from '../../api/http/notify/silences-schemas.ts';
import { ActionButton } from '../action/action.tsx';
import { mayMaintain } from '../data/rights.ts';
import { covers, ofNode } from '../data/silence-match.ts';
import { silences } from '../data/silences.ts';
import { setPaused } from '../edit/requests.ts';
import { MaintenanceForm } from '../maintenance/form.tsx';
import { endSilences, type Plan, subjectOfPlan } from '../maintenance/plans.ts';
import { href } from '../route.ts';
import { lengthText } from '../text/plans.ts';
import { Actions, MaintenanceBanner, setMaintenanceMode } from './actions.tsx';
import { AfterEnd } from './after-end.tsx';
import { SilenceNote } from './silence-note.tsx';
import { When } from './since.tsx';
import { Turns } from './turns.tsx';

interface Props {
  readonly node: ListedNode;
  /** Set if the user may edit. */
  readonly definition?: ApiDefinition | undefined;
  /** The first buttons of the row. */
  readonly children?: ComponentChildren;
}

/** Returns the plans that are not over, the running ones first. */
function plansOf(node: ListedNode): ApiSilence[] {
  return (silences.value ?? [])
    .filter((each) => each.Maintenance && (each.ActiveUntil || each.Next) && covers(each, ofNode(node)))
    .sort((a, b) => (a.ActiveUntil ? '' : a.Next).localeCompare(b.ActiveUntil ? '' : b.Next));
}

/** For the page of a service, whose instance is in maintenance with its host. */
export function RunningPlans({ node }: { node: ListedNode }) {
  return plansOf(node)
    .filter(({ ActiveUntil }) => ActiveUntil !== '')
    .map((plan) => <PlanBanner key={plan.ID} plan={plan} name={node.Name} canEnd />);
}

export function NodeActions({ node, definition, children }: Props) {
  const { Name, Kind, Maintenance, MaintenanceUntil } = node;
  const subject = ofNode(node);
  const plans = plansOf(node);
  // The plan of a site puts that site into maintenance mode.
  const isInMode =
    Maintenance !== null &&
    !plans.some(
      ({ ActiveUntil }) =>
        Kind === 'site' && Math.abs(Date.parse(ActiveUntil) - Date.parse(MaintenanceUntil ?? '')) < 1_000,
    );
  const isPaused = isInMode && MaintenanceUntil === undefined && (Kind === 'target' || Kind === 'job');
  const isOwn = definition?.Owner === 'page';
  // The agent of a host keeps its maintenance mode.
  const maySetMode = isOwn || (mayMaintain.value && (Kind !== 'host' || node.State === 'alive'));
  const start = (reason: string, by: string) =>
    isOwn
      ? setPaused(Name, true, reason)
      : setMaintenanceMode(Name, { enable: true, reason: `${reason || 'planned work'} (${by})` });
  const end = () =>
    isOwn && definition.Paused ? setPaused(Name, false) : setMaintenanceMode(Name, { enable: false });
  return (
    <>
      {isInMode && (
        <MaintenanceBanner of={node} isPaused={isPaused}>
          {maySetMode && (
            <ActionButton work={end} seen={[Maintenance, MaintenanceUntil]}>
              {isPaused ? 'Resume' : 'End maintenance'}
            </ActionButton>
          )}
        </MaintenanceBanner>
      )}
      {plans.map((plan) => (
        <PlanBanner key={plan.ID} plan={plan} name={Name} canEnd={!isInMode} />
      ))}
      {Kind === 'host' && <Turns node={Name} />}
      <SilenceNote of={subject} />
      <Actions
        node={Name}
        maintenanceForm={
          mayMaintain.value || (isOwn && !isInMode)
            ? (close) => (
                <MaintenanceForm
                  node={node}
                  startEndless={maySetMode && !isPaused ? start : undefined}
                  onDone={close}
                />
              )
            : undefined
        }
      >
        {children}
      </Actions>
    </>
  );
}

function PlanBanner({ plan, name, canEnd }: { plan: ApiSilence; name: string; canEnd: boolean }) {
  const { ActiveUntil, Next, Cron, Announcement } = plan;
  const pattern = plan.Labels.site ?? plan.Node;
  return (
    <p class="banner plan">
      <span>
        <b>{ActiveUntil ? 'In maintenance' : 'Maintenance is planned'}</b>{' '}
        {ActiveUntil ? (
          <>
            until <When ms={Date.parse(ActiveUntil)} isAhead />
          </>
        ) : (
          lengthText(plan)
        )}
        , by {plan.By}: {plan.Reason}
        {Next && (
          <span class="line">
            {Cron ? 'Next' : 'Start'}: <When ms={Date.parse(Next)} isAhead />
            {ActiveUntil && `, ${lengthText(plan)}`}
          </span>
        )}
        {Announcement && <span class="line">For customers: “{Announcement}”</span>}
      </span>
      {pattern.toLowerCase() === name.toLowerCase() ? (
        <PlanButtons plan={[plan]} canEnd={canEnd} />
      ) : (
        <a href={href('maintenance')}>Planned for {pattern}</a>
      )}
    </p>
  );
}

/** A repeated plan has one button for the running occurrence, and one for the whole plan. */
export function PlanButtons({ plan, canEnd = true }: { plan: Plan; canEnd?: boolean }) {
  const [{ ID, ActiveUntil, Cron }] = plan;
  if (!mayMaintain.value) return null;
  const what = plan.map((each) => subjectOfPlan(each).title).join(', ');
  const textOf = (effect: string) => (
    <>
      <p>{`The maintenance of ${what} (${plan[0].Reason}) ${effect}`}</p>
      {ActiveUntil !== '' && <AfterEnd ending={plan} />}
    </>
  );
  const button = (yes: string, effect: string, current?: true) => (
    <ActionButton
      work={() => endSilences(plan, current)}
      seen={plan}
      question={() => ({ text: textOf(effect), yes })}
    >
      {yes}
    </ActionButton>
  );
  const offersEnd = canEnd && ActiveUntil !== '';
  const ends = 'ends now.';
  return (
    <span class="plan-buttons">
      <a class="button" href={href('maintenance', ID)}>
        Change
      </a>
      {offersEnd && (Cron ? button('End it this time', ends, true) : button('End maintenance', ends))}
      {(Cron !== '' || !offersEnd) && button(Cron ? 'Cancel all times' : 'Cancel the plan', 'is deleted.')}
    </span>
  );
}
