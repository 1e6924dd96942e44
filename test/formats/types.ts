/**
 * The formats that are defined by a TypeScript type. `describe.ts` asks the compiler for the structure of
 * each property of `Formats`, so renaming a type or moving it changes nothing.
 */

import type { SavedToken } from '../../agent/api/acl/saved-rights.ts';
import type { SavedFeeds } from '../../agent/api/http/ui/feed-entries.ts';
import type { SavedPage } from '../../agent/api/http/ui/saved-page.ts';
import type { SavedAddress } from '../../agent/config/address/choose-address.ts';
import type { AclTokens } from '../../agent/config/agent-config.ts';
import type { SavedRotation } from '../../agent/gossip/runtime/key-rotation.ts';
import type { InvitationList } from '../../agent/link/enrollment/invitations.ts';
import type { JournalHeader } from '../../agent/link/journal/journal-file.ts';
import type { KnownServer } from '../../agent/link/servers/known-servers.ts';
import type { SavedRun } from '../../agent/link/servers/run-file.ts';
import type { StoredWork } from '../../agent/local/applied/applied-work.ts';
import type { SavedCronReports } from '../../agent/local/applied/cron-reports.ts';
import type { PersistedRows } from '../../agent/local/local-state.ts';
import type { SavedMaintCommand } from '../../agent/local/maint-commands.ts';
import type { SavedMaintenance } from '../../agent/local/maintenance.ts';
import type { ApiRegistrations } from '../../agent/local/registrations.ts';
import type { SavedRepair } from '../../agent/local/repair/repairs.ts';
import type { SavedSeries } from '../../agent/local/value-history.ts';
import type { SavedCheck } from '../../checks/saved-check.ts';
import type * as exchange from '../../proto/enrollment/exchange.ts';
import type { PacketMessage, SerfStructMessage, StreamMessage } from '../../proto/gossip/messages.ts';
import type { RollcallMessage } from '../../proto/gossip/rollcall-messages.ts';
import type { HardState, Membership, RaftMessage, SkippedEntry } from '../../proto/raft/raft.ts';
import type { Hello } from '../../proto/rpc/handshake/handshake.ts';
import type { ClusterIdentity, ParamsOf, ResultOf, RpcMethod } from '../../proto/rpc/rpc.ts';
import type { Backup } from '../../proto/runtime/store/backup-file.ts';
import type { Meta } from '../../proto/runtime/store/data-dir.ts';
import type { Marker } from '../../proto/runtime/store/scan.ts';
import type { SnapshotHeader } from '../../proto/runtime/store/snapshot-file.ts';
import type { JournalRecord } from '../../proto/schema/journal.ts';
import type { EnrollmentRequest, InitialEnrollment } from '../../proto/schema/rpc/enrollment.ts';
import type { LeaderMoment } from '../../server/raft/consensus/last-leader.ts';
import type { FailedEntry } from '../../server/raft/consensus/skipped-entries.ts';
import type { SegmentHead } from '../../server/raft/storage/log-records.ts';
import type { PackedRegister } from '../../server/state/fsm/catalog/register-encoding.ts';
import type { Body, Command, CommandKind } from '../../server/state/fsm/command.ts';
import type { StateHead } from '../../server/state/fsm/core-state.ts';
import type { PackedAlert, PackedBatch } from '../../server/state/fsm/notify/encoding.ts';
import type { FormerSave } from '../../server/state/upgrade/level-9-notify-format.ts';

type RaftCommands = { [Kind in CommandKind as `Raft command ${Kind}`]: Body<Kind> };
type RpcMethods = {
  [Method in RpcMethod as `RPC method ${Method}`]: { params: ParamsOf<Method>; result: ResultOf<Method> };
};

export interface Formats extends RaftCommands, RpcMethods {
  'Raft entry command': Omit<Command, 'body'>;
  'Raft entry membership': Membership;
  /** As at level 7. Later levels leave out the first value. */
  'Raft entry packed catalog.register': readonly [1, ...PackedRegister];
  /** As below level 9. */
  'Raft entry packed notify.save': Pick<FormerSave, 'put' | 'announcements'>;
  'Raft entry packed notify.store': PackedBatch;
  'Raft entry packed member of an incident': PackedAlert;
  'Raft message': RaftMessage;
  'snapshot header': SnapshotHeader;
  'snapshot record head': StateHead;

  'RPC handshake': Hello;
  'enrollment greeting': exchange.Greeting;
  'enrollment request': EnrollmentRequest;
  'enrollment answer': exchange.Answer;
  'enrollment rejoin request': exchange.RejoinRequest;
  'enrollment rejoin answer': exchange.RejoinAnswer;
  'gossip messages of memberlist': PacketMessage | StreamMessage;
  'gossip messages of Serf': SerfStructMessage;
  'gossip messages of rollcall': RollcallMessage;

  'file address.json': SavedAddress;
  'file enrollment/init.json': InitialEnrollment;
  'file enrollment/invitations.json': InvitationList;
  'file enrollment/token-hashes.json': NonNullable<exchange.RejoinRequest['secretHashes']>;
  'file journal/*.log': { header: JournalHeader; record: JournalRecord };
  'file last-leader.json': { logId: string; moment: LeaderMoment };
  'file local/acl-rights.state.json': readonly SavedToken[];
  'file local/acl-tokens.state.json': Partial<AclTokens>;
  'file local/applied.state.json': StoredWork;
  'file local/checks.state.json': readonly SavedCheck[];
  'file local/cron-reports.state.json': SavedCronReports;
  'file local/feeds.state.json': SavedFeeds;
  'file local/status-page.state.json': SavedPage;
  'file local/key-rotation.state.json': SavedRotation | null;
  'file local/maintenance.state.json': SavedMaintenance;
  'file local/repairs.state.json': readonly SavedRepair[];
  'file local/planned-until.state.json': number;
  'file local/work.state.json': readonly SavedMaintCommand[];
  'file local/refused-records.state.json': readonly unknown[];
  'file local/registrations.state.json': ApiRegistrations;
  'file local/remote-urls.state.json': readonly string[];
  'file local/kubernetes-node.state.json': { name: string; uid: string; isCordoned?: boolean };
  'file local/rows.state.json': PersistedRows;
  'file local/run-history.json': SavedRun;
  'file local/servers.state.json': readonly KnownServer[];
  'file local/values.bin': readonly SavedSeries[];
  'file meta.json': Meta & {
    restoring?: true | null;
    clusterIdentity?: ClusterIdentity;
    skippedEntries?: readonly SkippedEntry[];
    failedEntry?: FailedEntry | null;
  };
  'file of rollcall backup, backup.json': Omit<Backup, 'snapshot' | 'events' | 'files'>;
  'file raft/*.log': { head: SegmentHead; hardState: HardState };
  'file *.log marker': Marker;
}
