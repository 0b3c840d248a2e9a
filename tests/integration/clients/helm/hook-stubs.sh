# shellcheck shell=sh disable=SC2034
# Runs before remove-members.sh in RemoveMembersScriptTest, and replaces the members and the clock with files in the
# working directory. STATES has the state of each installed voter: ready, empty, bootstrapping, stuck (data but no
# quorum), silent or removed. REMOVED has the pods that the cluster keeps out.
set -eu

NAME=n NAMESPACE=space SELECTOR=app=n DOMAIN=domain SCHEME=http INSTALLED_SCHEME=http
FIRST_MEMBER=n-0=https://n-0.domain:2380
INSTALLED_MEMBERS=n-0=https://n-0.${OLD_DOMAIN:-domain}:2380,others
: "${READ_REPLICAS=0}" "${INSTALLED_READ_REPLICAS=0}" "${POD_CHECKSUM=same}" "${INSTALLED_POD_CHECKSUM=same}"
: "${REMOVED=}" "${UNUSED_PODS=}" "${UNUSED_PODS_EXPIRY=900}"
INSTALLED_VOTERS=0
for state in $STATES; do
  echo "$state" >"n-$INSTALLED_VOTERS"
  INSTALLED_VOTERS=$((INSTALLED_VOTERS + 1))
done

echo 0 >clock
date() { cat clock; }
sleep() { now=$(($(date) + $1)) && echo "$now" >clock; }

curl() {
  for url; do :; done
  host=${url#http://}
  case $(cat "${host%%.*}" 2>/dev/null || echo silent):${url#*:2381/} in
    silent:*) return 7 ;;
    *:metrics)
      for pod in $REMOVED; do echo "nightjar_server_peer_urls{role=\"removed\",url=\"https://$pod.domain:2380\"} 1"; done
      return
      ;;
    *:livez | ready:*) echo ok && return ;;
    stuck:*) return 28 ;;
    empty:*) echo "this member is empty: this member can join only a cluster that has a quorum" ;;
    bootstrapping:*) echo "this member is empty: bootstrapping the cluster" ;;
    removed:*) echo "this member was removed" ;;
  esac
  case $* in *--fail*) return 22 ;; esac
}

ctl() {
  if [ "$3" = list ]; then
    grep -l -x ready n-* | sed 's|n-\(.*\)|\1, started, &, https://&.domain:2380, , false|'
  elif [ "$3" = add ]; then
    echo "Added $4 $5 $6."
  else
    echo removed >"n-$4"
    echo "Removed $4 at $(date) s."
  fi
}

trap 'echo "Ended at $(date) s."' EXIT
