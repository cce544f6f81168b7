#!/bin/sh
# Usage: sh worker.sh http://localhost:9644/t/jobs workers COMMAND [ARGUMENT...]
topic=$1 group=$2 stopping=
shift 2
command -v "$1" >/dev/null || { echo "no such command: $1" >&2; exit 127; }
trap 'stopping=1 interrupted=1' TERM INT

post() {
  action=$1
  shift
  curl -fsS -G -X POST --data-urlencode "group=$group" "$@" "$topic/$action"
}

# settle retries after network errors, 429 and 5xx. It fails if the receipt is stale.
settle() {
  while :; do
    case $(post "$1" -d "receipt=$receipt" --max-time 5 -o /dev/null -w '%{http_code}') in
      '' | 000 | 429 | 5??) sleep 1 ;;
      409) return 1 ;;
      *) return 0 ;;
    esac
  done
}

while [ -z "$stopping" ]; do
  job=$(trap '' TERM INT; post receive -d format=text -d wait=5s --max-time 30) || { sleep 1; continue; }
  [ -n "$job" ] || continue
  receipt=$(trap '' TERM INT; printf '%s\n' "$job" | sed 's/.*"receipt":"\([^"]*\)".*/\1/')
  printf '%s\n' "$job" | "$@" &
  running=$!
  (
    trap '' TERM
    while sleep 5 2>/dev/null && kill -0 $$; do settle renew || { kill "$running"; break; }; done
  ) >/dev/null &
  renewals=$!
  # A signal ends the wait, but not the job.
  while interrupted=; wait "$running"; status=$?; [ -n "$interrupted" ] && [ "$status" -gt 128 ]; do :; done
  { kill -KILL "$renewals"; wait "$renewals"; } 2>/dev/null
  case $status in
    0) settle accept ;;
    126 | 127) settle release; exit "$status" ;; # the command cannot run, so every job would fail
    *) settle release ;;
  esac
done
exit 0
