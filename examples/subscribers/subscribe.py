#!/usr/bin/env python3
"""Prints every failure and its end, and stores the last offset in a file. It resumes there after a lost connection, at another agent, and
after a restart. After a crash the last event may be printed again.
Put your own work where the event is printed. A pipe into another program loses events when that program stops.

    subscribe.py STATE_FILE AGENT_URL...

EVENT_KIND selects other events than problem.*; set it to '' for all. With access control, set ROLLCALL_HTTP_TOKEN.
"""

import http.client
import json
import os
import sys
import time
import urllib.error
import urllib.parse
import urllib.request

# An idle stream sends its position every 15 s.
IDLE_TIMEOUT_S = 45
KIND = os.environ.get("EVENT_KIND", "problem.*")


def reason_of(event):
    """The sentence about a problem, why a node has failed, such as ["timeout"], or why it was gone, such as ["host_crashed"]."""
    if "Title" in event:
        return [event["Title"]]
    if event["Kind"].startswith("problem."):
        return [event["Output"]]
    if event["Kind"] == "node.failed":
        return [event["Evidence"]["Reason"]]
    if event["Kind"] in ("node.recovered", "node.joined") and "Absence" in (event["Evidence"] or {}):
        return [event["Evidence"]["Absence"]]
    return []


def read_position(file):
    """Without a file, reading starts with the oldest event. The id of the event log belongs to the offset."""
    try:
        with open(file, encoding="utf-8") as state:
            return json.load(state)
    except FileNotFoundError:
        return {"after": 0}


def write_position(file, offset, log):
    """Replaces the file atomically."""
    with open(file + ".new", "w", encoding="utf-8") as state:
        json.dump({"after": offset, "log": log}, state)
    os.replace(file + ".new", file)


def subscribe(agent, file):
    """Reads events until the connection is lost."""
    query = urllib.parse.urlencode({**read_position(file), **({"kind": KIND} if KIND else {})})
    request = urllib.request.Request(f"{agent}/v1/events/stream?{query}")
    request.add_header("Accept", "application/x-ndjson")
    request.add_header("X-Consul-Token", os.environ.get("ROLLCALL_HTTP_TOKEN", ""))
    with urllib.request.urlopen(request, timeout=IDLE_TIMEOUT_S) as response:
        log = response.headers["X-Rollcall-Log"]
        for line in response:
            record = json.loads(line)
            if "Offset" in record:
                print(record["Offset"], record["Time"], record["Kind"], record["Node"], record["Check"],
                      f"{record['From']}>{record['To']}", *reason_of(record), flush=True)
                write_position(file, record["Offset"], log)
            elif "Gap" in record:
                print(f"events are missing, read /v1/events/problems: {record['Gap']}", file=sys.stderr)
                write_position(file, record["Gap"]["To"], log)
            elif "Position" in record:
                write_position(file, record["Position"], log)
            else:
                print(f"{agent}: {record['Error']['Message']}", file=sys.stderr)


def main():
    if len(sys.argv) < 3:
        sys.exit(f"usage: {sys.argv[0]} STATE_FILE AGENT_URL...")
    file, *agents = sys.argv[1:]
    while True:
        for agent in agents:
            try:
                subscribe(agent, file)
            except urllib.error.HTTPError as error:
                reason = error.read().decode("utf-8", "replace")
                if error.code == 410:
                    # The servers have a new event log: start with its oldest event.
                    print(f"events are missing, read /v1/events/problems: {reason}", file=sys.stderr)
                    os.remove(file)
                elif error.code < 500:
                    sys.exit(f"{agent}: {reason}")
                print(f"{agent}: {reason}", file=sys.stderr)
            # ValueError: an incomplete line is not JSON.
            except (OSError, http.client.HTTPException, ValueError) as error:
                print(f"{agent}: {error}", file=sys.stderr)
        time.sleep(1)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        pass
