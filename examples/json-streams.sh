#!/bin/sh
# Watches, leases and locks with curl. A stream prints one line per response.
set -eu
endpoint="http://${ENDPOINT:-localhost:2379}"
encode() { printf %s "$1" | base64; }
field() { sed -n "s/.*\"$1\":\"\([^\"]*\)\".*/\1/p"; }
output=$(mktemp)
watcher=
trap '[ -z "$watcher" ] || kill "$watcher"; rm -f "$output"' EXIT

# A lease, renewed once: this keep-alive stream closes after one response.
lease=$(curl -sf "$endpoint/v3/lease/grant" -d '{"TTL":60}' | field ID)
curl -sf "$endpoint/v3/lease/keepalive" -d "{\"ID\":\"$lease\"}"

# A watch on the prefix services/ runs until curl exits.
curl -sfN "$endpoint/v3/watch" -o "$output" \
  -d "{\"create_request\":{\"key\":\"$(encode services/)\",\"range_end\":\"$(encode services0)\"}}" &
watcher=$!
until grep -q created "$output"; do sleep 0.1; done
curl -sf "$endpoint/v3/kv/put" \
  -d "{\"key\":\"$(encode services/web)\",\"value\":\"$(encode 10.0.0.1)\",\"lease\":\"$lease\"}"
echo
until grep -q events "$output"; do sleep 0.1; done
cat "$output"

# A lock, held while its key exists and the lease lives. Other callers wait for it.
key=$(curl -sf "$endpoint/v3/lock/lock" -d "{\"name\":\"$(encode jobs)\",\"lease\":\"$lease\"}" | field key)
printf 'holds %s\n' "$(printf %s "$key" | base64 -d)"
curl -sf "$endpoint/v3/lock/unlock" -d "{\"key\":\"$key\"}"
echo
curl -sf "$endpoint/v3/lease/revoke" -d "{\"ID\":\"$lease\"}"
echo
