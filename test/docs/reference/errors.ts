/** The page about error codes. A code without a line here is a compile error. */
import { type ErrorCode, ExpectedError, errorCodes } from '../../../proto/errors.ts';
import { code, page, table } from './markdown.ts';

const advice: Readonly<Record<ErrorCode, string>> = {
  NO_LEADER:
    'Retry, because an election takes only seconds. If the error persists, see [lost quorum](../how-to/repair-the-servers.md#recover-from-a-lost-quorum). Reads with `?stale` still work.',
  NO_SERVERS: 'Look for servers in `rollcall members`. Check `retry_join`, `datacenter` and port 8300.',
  NOT_LEADER: 'Retry. Servers normally forward the request to the leader.',
  OUTCOME_UNKNOWN:
    'The write may have been applied. Read the value to find out, or repeat the write with a new `Idempotency-Key`.',
  TIMEOUT:
    'Retry. If the request was a write, it may have been applied. If the error persists, check the load and the disks of the servers.',
  CONNECTION_LOST:
    'Retry; the agent reconnects automatically. If the request was a write, it may have been applied.',
  CANNOT_WRITE: 'Free up disk space in the data directory of that server, or replace its disk.',
  TOO_LARGE: 'Send a smaller body.',
  STORE_FULL: 'Delete KV entries, or raise `limits.kv_max_store_size` on all servers. Nothing was written.',
  BUSY: 'Retry after a pause, with fewer requests at a time.',
  TOO_MANY_READS: 'Repeat the read later, or ask for less with a filter. Writes and events are not affected.',
  RATE_LIMITED:
    'Repeat the write after the seconds in `Retry-After`. See [Limits for each node](limits.md#limits-for-each-node).',
  NODE_FULL:
    'Remove services or checks of the node, or raise [its limit](limits.md#limits-for-each-node). Nothing was registered.',
  BAD_REQUEST: 'Correct the field or parameter that the message names.',
  NO_GOSSIP: 'Send the request to a server or a client agent.',
  PERMISSION_DENIED: 'Use a token with the right that the message names.',
  TOKEN_UNKNOWN: 'The token is wrong, deleted or expired. Use another one.',
  NOT_FOUND: 'Check the name or id. `/v1/agent/…` knows only the services and checks of that agent.',
  NAME_TAKEN: 'Set another `node_name`, or stop the other agent.',
  NODE_ID_IN_USE: 'Do not copy `node_id` or the data directory to other hosts.',
  NODE_REMOVED:
    '[Enroll the host again](../how-to/manage-hosts.md#enroll-the-host-again) with a new join token.',
  FOREIGN_CLUSTER:
    'Check `retry_join`. To move an agent to another cluster, start it with an empty data directory.',
  VERSION_TOO_OLD:
    'Install the version that the other servers run, and start the agent again. No data is lost. If the message says that the data is too old, follow its advice.',
  PROTOCOL: 'Check that the address is the RPC port of a rollcall server.',
  OFFSET_TRIMMED:
    'The servers have deleted the requested events because of the retention limits in `event_log`, or have lost them, as in a restore. Read the current state from `/v1/events/snapshot`, and continue after the `Offset` in that response.',
  AGENT_ERROR:
    'The text after "the agent of NODE answered:" comes from that host, not from the servers. Check the request, and the log of that agent.',
  OFFSET_FUTURE:
    'The offset may belong to another cluster. To find out, compare the response header `X-Rollcall-Log`, which is the id of the event log, with the value that you received together with the offset.',
  INDEX_CHANGED: 'Read the value again, and repeat the change.',
  QUORUM: 'Start the failed servers, or add a server first.',
  DISK_DAMAGED: 'Check the disk, and [replace the server](../how-to/repair-the-servers.md#replace-a-server).',
  DISK_FOREIGN: 'Check `data_dir`, or start with an empty data directory.',
  DISK_OUTDATED:
    'Add the server again, as in [Restore a virtual machine](../how-to/repair-the-servers.md#restore-a-virtual-machine).',
  DISK_IN_USE: 'Stop the other agent, or set another `data_dir`.',
  INTERNAL: 'This is a bug. Report it with the log of the server.',
  CANNOT_LISTEN:
    'Stop the program that uses the port, or change `ports`. The address must belong to this host.',
  STOPPING: 'Send the request to another agent, or retry after the restart.',
};

export function errorsPage(): string {
  const rows = errorCodes.map((name) => {
    const { status, message } = new ExpectedError(name);
    return [code(name), String(status), message, advice[name]];
  });
  return page(
    'Errors',
    `As in Consul, the response to a failed request has an HTTP status and a message in plain text. The table lists the default status and message of each
error. The actual message is usually more specific, and some Consul-compatible endpoints respond with a different status.`,
    'The response header `X-Rollcall-Error` contains the code. Some refusals, such as that of an unknown path, have no code.',
    'When an [event stream](event-log.md) fails, its last record has the field `Error.Code`, which contains one of the codes in the table.',
    table(['code', 'status', 'default message', 'what to do'], rows),
  );
}
