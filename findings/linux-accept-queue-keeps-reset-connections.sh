#!/bin/sh
# A connection that its client resets before the program has accepted it stays in the accept queue, but has no row in /proc/net/tcp any more.
# A connection that its client closes keeps its row. So the rows of a port do not add up to its queue, and do not show how long such clients have waited.
#
# Seen with Linux 7.3.0: after 3 closed and 3 reset connections, "queue 6, rows 3".
# rollcall therefore also looks at the growth of a queue (checks/listeners/queue.ts).
#
# Needs Linux and python3, and installs nothing.
set -eu
python3 - <<'END'
import socket, struct, time

listener = socket.create_server(('127.0.0.1', 0), backlog=16)
port = listener.getsockname()[1]
for resets in [False, True] * 3:
    client = socket.create_connection(('127.0.0.1', port))
    if resets:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
    client.close()
time.sleep(0.5)

own = [row for row in map(str.split, open('/proc/net/tcp')) if row[1].endswith(f':{port:04X}')]
queue = next(int(row[4].split(':')[1], 16) for row in own if row[3] == '0A')
rows = sum(row[3] != '0A' for row in own)
print(f'queue {queue}, rows {rows}')
assert (queue, rows) == (6, 3)
END
