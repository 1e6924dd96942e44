#!/usr/bin/env python3
"""Prints the open alerts, and then the beginning and the end of every alert. A file keeps the position and the open alerts, so the
program resumes after a lost connection, at another agent, and after a restart. After a crash the last alerts may be printed again.
Put your own work into handle(). A pipe into another program loses alerts when that program stops.

    subscribe.py STATE_FILE AGENT_URL...

With EVENT_KIND='problem.*' it also prints warnings and silenced problems. With access control, set ROLLCALL_HTTP_TOKEN.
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
KIND = os.environ.get("EVENT_KIND", "alert.*")


def handle(kind, problem_id, title):
    print(kind, problem_id, title, flush=True)


def read_state(file):
    """The key "position" has the last offset and the id of its event log. "open" has the title of each open alert by its id."""
    try:
        with open(file, encoding="utf-8") as state:
            return json.load(state)
    except FileNotFoundError:
        return {"position": None, "open": {}}


def write_state(file, state, position):
    """Replaces the file atomically."""
    state["position"] = position
    with open(file + ".new", "w", encoding="utf-8") as new:
        json.dump(state, new)
    os.replace(file + ".new", file)


def get(agent, path, query, accept):
    request = urllib.request.Request(f"{agent}{path}?{urllib.parse.urlencode({**query, 'kind': KIND})}")
    request.add_header("Accept", accept)
    request.add_header("X-Consul-Token", os.environ.get("ROLLCALL_HTTP_TOKEN", ""))
    return urllib.request.urlopen(request, timeout=IDLE_TIMEOUT_S)


def compare_open_alerts(agent, file, state):
    """At the first start and after missing events: ends what the servers no longer list, and opens what is new."""
    with get(agent, "/v1/events/problems", {}, "application/json") as response:
        listed = {event["Evidence"]["ID"]: event.get("Title", event["Output"]) for event in json.load(response)}
        position = {"after": int(response.headers["X-Rollcall-Offset"]), "log": response.headers["X-Rollcall-Log"]}
    for problem_id, title in state["open"].items():
        if problem_id not in listed:
            handle(KIND.replace("*", "resolved"), problem_id, f"No longer listed: {title}")
    for problem_id, title in listed.items():
        if problem_id not in state["open"]:
            handle(KIND.replace("*", "opened"), problem_id, title)
    state["open"] = listed
    write_state(file, state, position)


def subscribe(agent, file):
    """Reads events until the connection is lost, or events are missing."""
    state = read_state(file)
    if state["position"] is None:
        compare_open_alerts(agent, file, state)
    log = state["position"]["log"]
    with get(agent, "/v1/events/stream", state["position"], "application/x-ndjson") as response:
        for line in response:
            record = json.loads(line)
            if "Offset" in record:
                problem_id, title = record["Evidence"]["ID"], record.get("Title", record["Output"])
                handle(record["Kind"], problem_id, title)
                state["open"][problem_id] = title
                if record["To"] == "passing":
                    del state["open"][problem_id]
                write_state(file, state, {"after": record["Offset"], "log": log})
            elif "Gap" in record:
                print(f"events are missing: {record['Gap']['Reason']}", file=sys.stderr)
                write_state(file, state, None)
                return
            elif "Position" in record:
                write_state(file, state, {"after": record["Position"], "log": log})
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
                if "X-Rollcall-Error" not in error.headers and "X-Rollcall-Log" not in error.headers:
                    # Only an agent can refuse for good. A proxy may answer 404 while the agent is replaced.
                    reason = f"HTTP status {error.code}"
                elif error.code == 410:
                    # The servers have a new event log.
                    write_state(file, read_state(file), None)
                    reason = f"events are missing: {reason}"
                elif error.code < 500 and error.code != 429:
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
