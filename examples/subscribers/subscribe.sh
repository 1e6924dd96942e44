#!/bin/sh
# Prints the open alerts, and then the beginning and the end of every alert, each as a line of JSON. Files keep the last offset and the open
# alerts, so the script resumes after a lost connection, at another agent, and after a restart. After a crash the last alerts may be printed again.
# Put your own work into handle(). A pipe into another program loses events when that program stops.
#
#     subscribe.sh STATE_FILE AGENT_URL...
#
# With EVENT_KIND='problem.*' it also prints warnings and silenced problems. With access control, set ROLLCALL_HTTP_TOKEN.
[ $# -ge 2 ] || { echo "usage: $0 STATE_FILE AGENT_URL..." >&2; exit 2; }
kind=${EVENT_KIND:-alert.*}
state=$1
shift

id_of() { sed -n 's/.*"Evidence":{"ID":"\([^"]*\)".*/\1/p'; }

# Passes an event on, and keeps the ids of the open alerts.
handle() {
  printf '%s\n' "$1" || return
  id=$(printf '%s\n' "$1" | id_of)
  touch "$state.open"
  grep -vxF -e "$id" "$state.open" >"$state.new"
  case $1 in *'"To":"passing"'*) ;; *) echo "$id" >>"$state.new" ;; esac
  mv "$state.new" "$state.open"
}

# At the first start and after missing events: ends what the servers no longer list, and opens what is new.
compare_open_alerts() {
  for lost in $(cat "$state.open" 2>/dev/null); do
    id_of <"$state.listed" | grep -qxF -e "$lost" ||
      handle '{"Kind":"'"${kind%\*}"'resolved","To":"passing","Title":"No longer listed","Evidence":{"ID":"'"$lost"'"}}' || return
  done
  while IFS= read -r event; do
    grep -sqxF -e "$(printf '%s\n' "$event" | id_of)" "$state.open" || handle "$event" || return
  done <"$state.listed"
}

# Replaces the file atomically. The id of the event log belongs to the offset.
write_position() {
  log=$(sed -n 's/^[Xx]-[Rr]ollcall-[Ll]og: *\([^[:space:]]*\).*/\1/p' "$state.head")
  echo "$1 $log" >"$state.new" && mv "$state.new" "$state"
}

while :; do
  for agent in "$@"; do
    # The list of the open alerts has the format of the stream, and ends with the position at which the stream continues.
    after=
    [ ! -f "$state" ] || read -r after log <"$state"
    if [ -z "$after" ]; then path=problems?; else path="stream?after=$after&log=$log&"; fi
    : >"$state.head"
    : >"$state.listed"
    # An idle stream sends its position every 15 s, so 45 s without data mean a lost connection.
    # The token is not an argument of curl, because other users can see those.
    printf 'X-Consul-Token: %s\n' "${ROLLCALL_HTTP_TOKEN-}" |
      curl --no-buffer --silent --show-error --fail --speed-limit 1 --speed-time 45 --dump-header "$state.head" \
        --header @- --header 'Accept: application/x-ndjson' "$agent/v1/events/${path}kind=$kind" |
      while IFS= read -r line; do
        case $line in
          '{"Schema":1,"Offset":'*'}')
            if [ -z "$after" ]; then printf '%s\n' "$line" >>"$state.listed"; continue; fi
            handle "$line" || break
            offset=${line#'{"Schema":1,"Offset":'}
            write_position "${offset%%,*}"
            ;;
          '{"Position":'*'}')
            [ -n "$after" ] || compare_open_alerts || break
            offset=${line#'{"Position":'}
            write_position "${offset%\}}"
            ;;
          '{"Gap":'*'}')
            printf 'events are missing: %s\n' "$line" >&2
            rm -f "$state"
            break
            ;;
          *) printf '%s: %s\n' "$agent" "$line" >&2 ;;
        esac
      done
    # Only an agent can refuse for good. A proxy may answer 404 while the agent is replaced.
    grep -Eqi '^X-Rollcall-(Error|Log):' "$state.head" || continue
    if grep -q '^HTTP[^ ]* 410' "$state.head"; then
      # The servers have a new event log.
      echo "events are missing: the servers have a new log instead of $log" >&2
      rm -f "$state"
    elif grep -q '^HTTP[^ ]* 403' "$state.head"; then
      echo "$agent: Permission denied: set ROLLCALL_HTTP_TOKEN to a token that may read nodes and services" >&2
      exit 1
    elif grep -q '^HTTP[^ ]* 4[01]' "$state.head"; then
      echo "$agent rejected the request: is the offset in $state beyond the end of the event log?" >&2
      exit 1
    fi
  done
  sleep 1
done
