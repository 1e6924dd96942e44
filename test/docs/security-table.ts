/**
 * The tests behind the table in docs/reference/security.md. Each key is a phrase that only one row has, and
 * each value lists the tests of that row, by file and title.
 */
export const testsOfRows: Readonly<Record<string, ReadonlyArray<readonly [file: string, title: string]>>> = {
  'Get a certificate for servers': [
    [
      'test/agent/cli/commands/enroll.slow.test.ts',
      'a client gets no key of the CA and no certificate of a server, whatever name it chooses',
    ],
    ['test/agent/cli/commands/enroll.slow.test.ts', 'the secret is not sent to %s, and nothing is written'],
  ],
  'List or change the gossip keys': [
    [
      'test/e2e/returning-hosts.release.test.ts',
      'a host that was removed while it runs can neither change the gossip key nor learn the next one',
    ],
  ],
  'Take over the name': [
    [
      'test/server/state/fsm/enrollment/table.test.ts',
      'a node that %s keeps its name, its certificate and its tokens',
    ],
  ],
  'Register a service outside': [
    [
      'test/server/state/fsm/enrollment/limit-services.test.ts',
      'a limited host cannot speak for another service through %s',
    ],
    [
      'test/server/state/fsm/enrollment/limit-services.test.ts',
      'a host does not lose its limit by enrolling again',
    ],
  ],
  'by claiming its name': [
    [
      'test/sim/system/forged-gossip.release.test.ts',
      'a claimed name ends no agent, and causes a warning without advice to delete data',
    ],
  ],
  'Use the certificate or the tokens': [
    [
      'test/e2e/enrollment.test.ts',
      'a removed node loses its open connection and its tokens, and comes back only with new ones',
    ],
    [
      'test/e2e/rejoin.release.test.ts',
      'a server without a leader gives the key to an enrolled host, but not to a removed one',
    ],
  ],
  'Delay the failure': [
    [
      'test/sim/system/forged-gossip.release.test.ts',
      'a dead host fails within 2 minutes and stays failed although a member %s',
    ],
  ],
  'Turn the stolen host into a server': [
    [
      'test/agent/api/acl/unverified-servers.slow.test.ts',
      'a host with a client certificate and server: true gets no Raft traffic, whichever side dials',
    ],
  ],
  'Save a snapshot': [
    ['test/e2e/security-guide.test.ts', 'no token on a client host manages the cluster or another agent'],
    [
      'test/e2e/enrollment.test.ts',
      'no token of an enrolled client host manages the cluster or another agent',
    ],
  ],
  'a silence of its own': [
    ['test/sim/system/planned-work.slow.test.ts', 'the servers limit the silences of a host'],
    [
      'test/sim/system/planned-work.slow.test.ts',
      'the silence of a host whose %s fails does not hide what depends on it',
    ],
  ],
  'Write the checks of another node': [
    [
      'test/server/api/rpc/caller.slow.test.ts',
      'a host with %s cannot answer, write or claim for another node',
    ],
  ],
  'Make a running agent count as failed': [
    [
      'test/server/leader/liveness/liveness.slow.test.ts',
      'a node that has failed in gossip, with the probes %j, is %s',
    ],
  ],
  'Register more services': [
    [
      'test/server/leader/rate-limits.release.test.ts',
      'a node at its limit of rows loses new checks, still reports a failure, and recovers after a removal',
    ],
  ],
  'with an invalid address': [
    ['test/server/api/rpc/methods/enrollment.slow.test.ts', 'a host must state an IP address'],
    [
      'test/agent/gossip/runtime/transport.slow.test.ts',
      'an address that Node.js refuses is a failed exchange or an unsendable packet',
    ],
    [
      'test/agent/api/dns/responder.test.ts',
      'an instance with an impossible port or weight does not spoil the answer about the others',
    ],
    [
      'test/proto/gossip/message-limits.test.ts',
      'every message except a member list has a size limit that includes padding',
    ],
    [
      'test/agent/gossip/core/hostile-messages.test.ts',
      'an exception for a packet, a request or a response drops only that input',
    ],
  ],
  'Fill the memory of a server': [
    [
      'test/server/api/rpc/host-budgets.test.ts',
      'the %s of all connections of a host share one memory limit',
    ],
    ['test/server/api/rpc/dispatch.slow.test.ts', 'only an operator may send more values than a host'],
    ['test/server/api/rpc/methods/propose-unless-refused.test.ts', 'a refused request writes nothing: %s'],
  ],
  'Read the catalog and the events of all hosts': [
    ['test/e2e/security-guide.test.ts', 'a client host reads the checks and events of other hosts'],
  ],
  'checks that are meant for other hosts': [
    [
      'test/sim/system/fleet-checks.slow.test.ts',
      'a fleet check runs on the selected hosts, also on one that joins later, until it is pruned',
    ],
  ],
  'Advertise the IP address': [
    ['test/server/notify/decide/causes/member.test.ts', 'is down once it is told, after 24 hours'],
  ],
  'Block the [turns]': [
    ['test/server/state/fsm/catalog/turns.test.ts', 'the only server has its turn alone'],
  ],
  'Collect the tokens': [
    ['test/e2e/security-guide.test.ts', 'a token that was sent to a client host works at other agents too'],
  ],
  'Read nodes outside its site': [
    [
      'test/server/api/rpc/dispatch.slow.test.ts',
      'no method tells a remote host of another node, service, key or address',
    ],
    [
      'test/sim/remote/turns.slow.test.ts',
      'a remote host takes turns, and learns only the names of its site',
    ],
  ],
  'Manage the cluster through the remote port': [
    [
      'test/server/api/rpc/dispatch.slow.test.ts',
      'no token manages the cluster, or acts for a node, through the remote port',
    ],
  ],
  'Configure a proxy': [
    ['test/interop/remote-tags.release.test.ts', 'Traefik gets only the allowed tags of a remote host'],
  ],
  'Change anything but its own node': [
    ['test/server/api/rpc/dispatch.slow.test.ts', 'the token of a remote host changes only its own node'],
  ],
  'Read and forge': [
    [
      'test/sim/remote/site-checks.slow.test.ts',
      'a host writes only a few ordinary checks, and only of its own site',
    ],
  ],
  'Connect or enroll itself again': [
    [
      'test/server/state/fsm/enrollment/remote-hosts.test.ts',
      'the certificate of a remote host works for a year after its expiry, but only while its key is enrolled',
    ],
  ],
  'Read each fleet check': [
    [
      'test/sim/remote/rights.release.test.ts',
      '26: a stolen host gets the fleet checks of any metadata, but not those of another name or site',
    ],
  ],
  'Run a program': [
    ['test/server/leader/applied/editor-rules.test.ts', 'an editor cannot store %j'],
    ['test/agent/local/applied/editor-checks.test.ts', 'an agent refuses %j from an editor'],
    ['test/e2e/editors/token.test.ts', 'a redirect to loopback is refused in a test and in a saved website'],
  ],
  'Read a stored secret': [
    ['test/e2e/editors/token.test.ts', 'no answer to an editor has a stored secret'],
    ['test/server/leader/applied/editor-rules.test.ts', 'a secret is not kept after the change %j %j'],
  ],
  'Connect to any address': [
    [
      'test/e2e/editors/token.test.ts',
      'a test sends the kept secret, hides it in the result, and runs no stored script',
    ],
  ],
  "Reach root's terminal": [
    ['test/agent/cli/discover/other-users.test.ts', 'a helper has a session of its own, and so no terminal'],
    [
      'test/agent/cli/discover/other-users.test.ts',
      'root runs no program and reads no named configuration that another user can replace',
    ],
  ],
  'Get a check from `discover`': [
    [
      'test/agent/cli/discover/propose.test.ts',
      'a program of a user gets only a comment with that user, and changes no other check',
    ],
    [
      'test/agent/cli/discover/other-users.test.ts',
      'a socket or link of another user does not count as that of a server',
    ],
  ],
  'Hide a stopped program': [
    ['test/checks/types/listening.test.ts', 'with `listening_uid: 1000`, a socket of the user %i is %s'],
  ],
  'Read gossip': [
    ['test/proto/gossip/packet.test.ts', 'missing encryption and a wrong key are different errors'],
    ['test/proto/gossip/stream.slow.test.ts', 'missing encryption, unexpected encryption and a wrong key'],
    [
      'test/proto/rpc/tls.slow.test.ts',
      'a foreign certificate, no certificate and plain RPC are rejected and reported',
    ],
  ],
  'Enroll a host': [
    [
      'test/server/api/enrollment/exchanges.test.ts',
      'wrong secrets from one address reach the leader and the log a few times, and hinder no valid host there',
    ],
  ],
  'Read the catalog, the events or the key/value store': [
    [
      'test/e2e/enrollment.test.ts',
      'a stranger on the HTTP port reads no client host, check, event or key, and writes none',
    ],
  ],
  'Lock out agents or API clients': [
    [
      'test/proto/rpc/tls.slow.test.ts',
      'an agent connects although silent connections from its address fill the port, and stays connected',
    ],
    [
      'test/agent/api/http/unauthenticated.slow.test.ts',
      '1,000 watchers keep waiting while their own address floods the port, and the refusals are counted',
    ],
  ],
  'Learn on an HTTP port': [
    [
      'test/e2e/enrollment.test.ts',
      'a stranger on the HTTP port learns the servers, but not the version, the term or the newest offset',
    ],
  ],
  'Learn on a DNS port': [
    [
      'test/e2e/enrollment.test.ts',
      'a stranger on the DNS port learns the addresses of nodes, and the ports of services',
    ],
  ],
};
