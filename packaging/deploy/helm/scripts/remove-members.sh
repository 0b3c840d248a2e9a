# shellcheck shell=sh
# Removes the members whose pods the upgrade is about to delete. The server rejects a removal that would cost the quorum.
# INSTALLED_* come from the ConfigMap, which the upgrade has not changed yet.

if [ -z "${INSTALLED_VOTERS-}" ]; then
  echo "Nothing is installed yet."
  exit 0
fi

get() { # get POD PATH [OPTION]
  curl --silent --noproxy '*' --max-time 3 ${3:+"$3"} "http://$1.$DOMAIN:2381/$2"
}

probe() { # probe ORDINAL PATH
  get "$NAME-$1" "$2" --fail >/dev/null
}

# Sets $members, and $endpoint to a voter that stays and has a quorum.
list_members() {
  for ordinal in $(seq 0 $((VOTERS - 1))); do
    probe "$ordinal" readyz/linearizable_read || continue
    for scheme in $(printf '%s\n' "$INSTALLED_SCHEME" "$SCHEME" | uniq); do
      endpoint=$scheme://$NAME-$ordinal.$DOMAIN:2379
      if members=$(ctl "$endpoint" member list); then return 0; fi
    done
  done
  return 1
}

# Goes by peer URL, because a member that is still joining has no name.
surplus_ids() { # surplus_ids STATEFULSET SIZE
  echo "$members" | sed -n -E "s|^ *([0-9a-f]+), .*://$1-([0-9]+)\.$DOMAIN:2380,.*|\1 \2|p" | while read -r id ordinal; do
    if [ "$ordinal" -ge "$2" ]; then echo "$id"; fi
  done
}

# Prints the ordinals of the surplus voters that pass a probe, and have not been removed.
surplus_passing() { # surplus_passing PATH
  for ordinal in "$VOTERS" $(seq $((VOTERS + 1)) $((INSTALLED_VOTERS - 1))); do
    if probe "$ordinal" "$1" && ! get "$NAME-$ordinal" readyz | grep -q 'this member was removed'; then echo "$ordinal"; fi
  done
}

# A removed member of release 0.4.0 closes its ports. This is shorter than its liveness probe takes to restart it.
deadline=$(($(date +%s) + 30))
overdue=false

while :; do
  if [ "$(date +%s)" -ge "$deadline" ]; then overdue=true; fi
  surplus=
  running=$(surplus_passing livez)
  if list_members; then
    surplus=$(surplus_ids "$NAME" "$VOTERS" && surplus_ids "$NAME-replica" "$READ_REPLICAS")
    if [ -z "$surplus" ] && { $overdue || [ -z "$running" ]; }; then
      echo "The cluster has no surplus members."
      exit 0
    fi
  elif [ "$VOTERS" -ge "$INSTALLED_VOTERS" ] && [ -z "$running" ]; then
    echo "Cannot list the members. The upgrade deletes no voter, so it may proceed."
    exit 0
  fi
  removed=false
  # A joining member gets time to finish: one of release 0.4.0 exits if it is removed, and its restart would join again.
  if $overdue || [ "$running" = "$(surplus_passing readyz)" ]; then
    for id in $surplus; do
      if ctl "$endpoint" member remove "$id"; then removed=true; fi
    done
  fi
  if ! $removed && $overdue; then
    echo "Cannot remove the surplus members: those that stay need a quorum, and this Job needs their credentials."
    echo "Repair the cluster with an unchanged replicaCount first. A removed member joins again once you delete its pod."
    exit 1
  fi
  sleep 1
done
