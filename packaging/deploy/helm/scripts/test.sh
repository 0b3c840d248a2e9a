# shellcheck shell=sh
# Checks each member, the number of voters, and a write through the Service.

for pod in $(seq -f "$NAME-%g" 0 $((VOTERS - 1))) $(seq -f "$NAME-replica-%g" 0 $((READ_REPLICAS - 1))); do
  ctl "$SCHEME://$pod.$DOMAIN:2379" endpoint health
done

members=$(ctl "$SERVICE_URL" member list)
echo "$members"
if [ "$(echo "$members" | grep -c ', false$')" != "$VOTERS" ]; then
  echo "Expected $VOTERS voters."
  exit 1
fi

# A lease is replicated like a key, but no watcher sees it, and it expires by itself.
if ! granted=$(ctl "$SERVICE_URL" lease grant 5 2>&1); then
  case $STANDBY:$granted in
    true:*"read-only standby"*) granted="The standby rejects writes." ;;
    *) echo "$granted" && exit 1 ;;
  esac
fi
echo "$granted"

if [ "$AUTHENTICATION" = true ]; then
  ctl "$SERVICE_URL" auth status | grep 'Status: true' || { echo "Authentication is disabled." && exit 1; }
fi
