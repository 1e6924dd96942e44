/** The web page at `/ui` of every agent. */

import { render } from 'preact';
import { nodeKinds } from '../../proto/schema/node-kind.ts';
import { OrphanedOutcome } from './action/action.tsx';
import { OpenQuestion } from './action/question.tsx';
import { HeldBackReader } from './data/held-back.ts';
import { problemCounts, useAllProblems } from './data/lists.ts';
import { hasData, isStale, isWaking, startLive } from './data/live.ts';
import { startRights } from './data/rights.ts';
import { isSigningIn, resumeSignIn, signInError } from './data/sign-in.ts';
import { startSilences } from './data/silences.ts';
import { isLost, startStatus } from './data/status.ts';
import { forms } from './edit/forms.ts';
import { CheckPage } from './pages/check.tsx';
import { Cluster } from './pages/cluster.tsx';
import { AddPage, EditPage } from './pages/edit.tsx';
import { Events } from './pages/events.tsx';
import { Checks, Nodes, NodesOfKind, Services } from './pages/lists.tsx';
import { Locks } from './pages/locks.tsx';
import { Login } from './pages/login.tsx';
import { Maintenance } from './pages/maintenance.tsx';
import { NoData } from './pages/no-data.tsx';
import { NodePage } from './pages/node.tsx';
import { Notices } from './pages/notices.tsx';
import { Notifications } from './pages/notifications.tsx';
import { Overview } from './pages/overview.tsx';
import { People } from './pages/people.tsx';
import { ReceiverPage } from './pages/receivers.tsx';
import { Report } from './pages/report.tsx';
import { ServicePage } from './pages/service.tsx';
import { Freshness, TroubleBanner } from './parts/freshness.tsx';
import { Header } from './parts/navigation.tsx';
import { ReadOnlyNotice, TokenForm } from './parts/token-form.tsx';
import { href, path, query, startRouting } from './route.ts';
import { kindLists } from './text/names.ts';
import { startTitle } from './title.ts';

function View() {
  const [list = '', name, part, id] = path.value;
  // The cluster page is shown even without catalog data. It needs none, and it matters most when the servers
  // are down.
  if (list === 'cluster') return <Cluster />;
  if (!hasData.value) return <NoData />;
  if (list === 'nodes' && name !== undefined && part === 'checks' && id !== undefined) {
    return <CheckPage key={`${name} ${id}`} node={name} id={id} />;
  }
  if (list === 'nodes' && name !== undefined && part === 'edit') return <EditPage key={name} name={name} />;
  const form = list === 'add' && forms.get(name ?? '');
  if (form) return <AddPage key={name} form={form} />;
  if (list === 'nodes') return name === undefined ? <Nodes /> : <NodePage key={name} name={name} />;
  const kind = nodeKinds.find((each) => kindLists[each].page === list);
  if (kind !== undefined) return <NodesOfKind key={kind} kind={kind} />;
  if (list === 'services') return name === undefined ? <Services /> : <ServicePage key={name} name={name} />;
  if (list === 'notices') return <Notices id={name} />;
  if (list === 'maintenance') return <Maintenance id={name} />;
  if (list === 'people') return <People />;
  if (list === 'locks') return <Locks />;
  if (list === 'events') return <Events />;
  if (list === 'report') return <Report />;
  if (list === 'notifications' && name === 'add' && part === undefined) return <ReceiverPage />;
  if (list === 'notifications' && part === 'edit') return <ReceiverPage key={name} name={name} />;
  if (list === 'notifications') return <Notifications />;
  if (list === 'checks') return <Checks />;
  if (list === '') return <Overview />;
  return (
    <>
      <h1 tabIndex={-1}>There is no such page</h1>
      <p>
        <a href={href()}>Overview</a>
      </p>
    </>
  );
}

/**
 * Renders nothing, but keeps the problem counts in the tab's title current. The overview does not need it,
 * because it loads the counts with its problems.
 */
function ProblemCounter() {
  useAllProblems({ limit: 0 });
  return null;
}

function Page() {
  const [list = ''] = path.value;
  const showsLogin = query('login') !== '' || isSigningIn.value || signInError.value !== '';
  return (
    <>
      <a class="skip" href="#main">
        Skip to the content
      </a>
      <Header />
      {list !== '' && hasData.value && <ProblemCounter />}
      {Boolean(problemCounts.value?.ExpectedReasons?.maintenance) && <HeldBackReader />}
      <TroubleBanner />
      <main
        id="main"
        class={
          (
            list === 'cluster'
              ? isWaking.value || isLost.value
              : isStale.value || problemCounts.value?.Unreported
          )
            ? 'stale'
            : ''
        }
      >
        <ReadOnlyNotice />
        <OrphanedOutcome />
        {showsLogin ? <Login /> : <View />}
        <OpenQuestion />
      </main>
      <footer>
        <Freshness />
        <TokenForm />
      </footer>
    </>
  );
}

startRouting();
resumeSignIn();
startStatus();
startRights();
startSilences();
startTitle();
startLive();
render(<Page />, document.getElementById('page')!);
