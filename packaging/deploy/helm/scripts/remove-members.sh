# shellcheck shell=sh
# Removes the members whose pods the upgrade is about to delete. The server rejects a removal that would cost the quorum.
# Undoes the removal of those whose pods it creates, and refuses a rolling restart that the quorum would not survive.
# A release whose members are all empty has no cluster, and may lose pods or change its peer URLs without a quorum.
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

# Sets $members, and $serving and $endpoint to a voter that stays and has a quorum.
list_members() {
  for ordinal in $(seq 0 $((VOTERS - 1))); do
    probe "$ordinal" readyz/linearizable_read || continue
    for scheme in $(printf '%s\n' "$INSTALLED_SCHEME" "$SCHEME" | uniq); do
      serving=$NAME-$ordinal endpoint=$scheme://$NAME-$ordinal.$DOMAIN:2379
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

# Prints the ordinals of the surplus voters that are live, and have not been removed.
surplus_running() {
  for ordinal in "$VOTERS" $(seq $((VOTERS + 1)) $((INSTALLED_VOTERS - 1))); do
    if probe "$ordinal" livez && ! get "$NAME-$ordinal" readyz | grep -q 'this member was removed'; then echo "$ordinal"; fi
  done
}

# Prints the first pod that may have data, and the remedy.
find_data() {
  # The result of the template's lookups expires, because a rollback runs this Job as it was rendered.
  if [ "$(date +%s)" -ge "$UNUSED_PODS_EXPIRY" ]; then UNUSED_PODS=; fi
  # The installed number of read replicas may be unknown, so this tries one more than the upgrade keeps.
  for pod in $(seq -f "$NAME-%g" 0 $((INSTALLED_VOTERS - 1))) $(seq -f "$NAME-replica-%g" 0 "$READ_REPLICAS"); do
    case $(get "$pod" readyz) in
      *"this member is empty: bootstrapping"*) ;;
      *"this member is empty"*) continue ;;
    esac
    if get "$pod" livez >/dev/null; then
      echo "$pod is not empty, so the release has formed a cluster."
      return
    fi
    case $pod in "$NAME"-replica-*) continue ;; esac
    case " $UNUSED_PODS " in *" $pod "*) continue ;; esac
    echo "$pod.$DOMAIN does not respond, and may have data. Check clusterDomain, and get that pod running."
    return
  done
}

explain_restart() {
  echo "Members read their settings only at start, and Kubernetes does not replace pods that are not ready. After the upgrade, run:"
  echo "  kubectl --namespace $NAMESPACE delete pods --selector $SELECTOR"
}

# Ends the Job, with success only if the release has no data.
finish_without_quorum() { # finish_without_quorum REFUSAL_LINE...
  obstacle=$(find_data)
  if [ -z "$obstacle" ]; then
    echo "The members have no data yet, so the upgrade may proceed without a quorum."
    explain_restart
    exit 0
  fi
  printf '%s\n' "$@" "$obstacle"
  echo "To start empty instead, uninstall the release and install it under another name. Its volumes are kept."
  exit 1
}

# A rolling restart begins with the last pod, whatever the state of the others. Sets $down.
restart_costs_quorum() {
  size=$((VOTERS < INSTALLED_VOTERS ? VOTERS : INSTALLED_VOTERS))
  ready=0 down=
  for ordinal in $(seq 0 $((size - 1))); do
    if probe "$ordinal" 'readyz?exclude=data_corruption'; then ready=$((ready + 1)); else down="$down $NAME-$ordinal"; fi
  done
  [ -n "$down" ] && [ "${down##*-}" != $((size - 1)) ] && [ "$ready" = $((size / 2 + 1)) ]
}

# The new pod replaces the learner. A pod that is already installed stays removed, because the operator has decided that.
undo_removals() { # undo_removals STATEFULSET INSTALLED_SIZE SIZE
  for ordinal in $(seq "$2" $(($3 - 1))); do
    peer_url=$(echo "$metrics" | sed -n -E "s|^nightjar_server_peer_urls.role=.removed.,url=.(https?://$1-$ordinal\.$DOMAIN:2380).*|\1|p")
    if [ -n "$peer_url" ]; then ctl "$endpoint" member add "$1-$ordinal" --learner --peer-urls="$peer_url"; fi
  done
}

if [ "${INSTALLED_MEMBERS%%,*}" != "$FIRST_MEMBER" ]; then
  sleep 30 # lets new pods start, and bootstrap a cluster if they can
  finish_without_quorum \
    "Cannot change clusterDomain or auth.peer.secureTransport, because members store their peer URLs." \
    "Keep the values that produce the installed member list, which starts with ${INSTALLED_MEMBERS%%,*}, or migrate the data to a new release."
fi

deadline=$(($(date +%s) + 60)) # for a pod that is restarting
while [ "${INSTALLED_POD_CHECKSUM-}" != "$POD_CHECKSUM" ] && restart_costs_quorum; do
  if [ "$(date +%s)" -ge "$deadline" ]; then
    echo "The upgrade would restart a healthy voter, which the quorum needs because these pods are not ready:$down"
    echo "Repair them first. If that takes this upgrade, run it with --no-hooks and unchanged numbers of members, and delete them."
    exit 1
  fi
  sleep 2
done

deadline=$(($(date +%s) + 30))
overdue=false

while :; do
  if [ "$(date +%s)" -ge "$deadline" ]; then overdue=true; fi
  surplus=
  running=$(surplus_running)
  if list_members; then
    surplus=$(surplus_ids "$NAME" "$VOTERS" && surplus_ids "$NAME-replica" "$READ_REPLICAS")
    if [ -z "$surplus" ] && { $overdue || [ -z "$running" ]; }; then
      echo "The cluster has no surplus members."
      metrics=$(get "$serving" metrics --fail)
      undo_removals "$NAME" "$INSTALLED_VOTERS" "$VOTERS"
      undo_removals "$NAME-replica" "${INSTALLED_READ_REPLICAS-0}" "$READ_REPLICAS"
      exit 0
    fi
  elif [ "$VOTERS" -ge "$INSTALLED_VOTERS" ] && [ -z "$running" ]; then
    echo "Cannot list the members. The upgrade deletes no voter, so it may proceed."
    exit 0
  fi
  removed=false
  for id in $surplus; do
    if ctl "$endpoint" member remove "$id"; then removed=true; fi
  done
  if ! $removed && $overdue; then
    finish_without_quorum \
      "Cannot remove the surplus members: the remaining members must have a quorum, and this Job needs valid credentials for them." \
      "Repair the cluster with an unchanged replicaCount first. The log of a removed member says how to add it again."
  fi
  sleep 1
done
