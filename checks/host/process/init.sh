#!/bin/sh
# Init process (PID 1) for containers. It starts a program, forwards signals to it, reaps orphaned processes (Node.js cannot), and
# ends with the exit code of the program.
#
#   ENTRYPOINT ["/bin/sh", "/path/to/init.sh", "rollcall", "agent", "--config", "/etc/rollcall"]

if [ "$#" -eq 0 ]; then
  echo "usage: init.sh PROGRAM [ARGUMENT...], for example: init.sh rollcall agent" >&2
  exit 64
fi

# A signal that arrives before the program has started is forwarded afterwards.
child=''
early=''
for signal in HUP INT QUIT USR1 USR2 TERM; do
  # shellcheck disable=SC2064
  trap "early=$signal; [ -z \"\$child\" ] || kill -$signal \"\$child\" 2>/dev/null" "$signal"
done

"$@" &
child=$!
[ -z "$early" ] || kill "-$early" "$child" 2>/dev/null

# `wait` also returns when a signal arrives, so check that the program has ended.
while :; do
  wait "$child"
  code=$?
  kill -0 "$child" 2>/dev/null || exit "$code"
done
