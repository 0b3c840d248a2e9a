# Functions for the scripts in this directory, which ProceduresTest runs in an empty working directory with nightjar,
# etcd, etcdctl and etcdutl on the PATH. Member N (1 to 3) is named mN, has the data directory dataN and writes to
# mN.log. etcdctl calls member 1.
set -Eeuo pipefail
shopt -s inherit_errexit

read -ra ports <<<"$PORTS"
members=(1)
pids=()
wal_dir=

clean_up() {
  if [ $? -ne 0 ]; then tail -n 12 m?.log >&2 || true; fi
  jobs -p | xargs -r kill -KILL 2>/dev/null || true
  wait 2>/dev/null
}
trap clean_up EXIT
trap 'fail "$BASH_COMMAND"' ERR TERM

fail() {
  local frame=0
  echo "FAILED: $*"
  while caller $((frame++)); do :; done
  exit 1
} >&2

equal() { [ "$1" = "$2" ] || fail "expected <$2>, but got <$1>"; }
not() { ! "$@"; }

await() { # await COMMAND...
  local deadline=$((SECONDS + 90))
  until "$@" >await.out 2>&1; do
    [ $SECONDS -lt $deadline ] || fail "timed out: $*: $(cat await.out)"
    sleep "${pause_seconds-0.1}"
  done
}

client_url() { echo "http://127.0.0.1:${ports[$1 - 1]}"; }
peer_url() { echo "http://127.0.0.1:${ports[$1 + 2]}"; }
on() { ETCDCTL_ENDPOINTS=$(client_url "$1") "${@:2}"; } # on N COMMAND...
export ETCDCTL_ENDPOINTS=$(client_url 1) ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=30s

member_flags() { # member_flags N
  local n cluster=
  for n in "${members[@]}"; do cluster+=,m$n=$(peer_url "$n"); done
  echo "--name=m$1 --initial-advertise-peer-urls=$(peer_url "$1") --initial-cluster=${cluster#,}"
}

launch() { # launch SERVER N [FLAG...]
  local timing=()
  # A single etcd member waits for an election timeout at each start.
  if [ ${#members[@]} = 1 ]; then timing=(--heartbeat-interval=20 --election-timeout=200); fi
  "$1" --data-dir="data$2" ${wal_dir:+"--wal-dir=$wal_dir"} $(member_flags "$2") --bcrypt-cost=4 "${timing[@]}" \
    --listen-peer-urls="$(peer_url "$2")" --{listen,advertise}-client-urls="$(client_url "$2")" \
    "${@:3}" >"m$2.log" 2>&1 &
  pids[$2]=$!
}

running() { kill -0 "${pids[$1]}" 2>/dev/null; }
logged() { grep -qE -- "$2" "m$1.log"; } # logged N PATTERN
http() { curl -sf -m 30 --noproxy '*' "$(client_url "$1")$2" "${@:3}"; } # http N PATH [OPTION...]

# A new etcd proposes its cluster version, and a stop at that moment would leave the WAL ahead of the database.
healthy_or_stopped() { ! running "$1" || { http "$1" /health && http "$1" /version | grep -v not_decided; }; }

ready() {
  await healthy_or_stopped "$1"
  running "$1" || fail "member $1 has exited"
}

start() { # start SERVER [FLAG...]: starts all members
  local n
  for n in "${members[@]}"; do launch "$1" "$n" "${@:2}"; done
  for n in "${members[@]}"; do ready "$n"; done
}

exited() { # exited N: waits for the process, and sets $status
  await not running "$1"
  status=0
  wait "${pids[$1]}" || status=$?
  unset "pids[$1]"
}

stop() { # stop [SIGNAL]: stops all members
  local n
  for n in "${!pids[@]}"; do
    kill "-${1-TERM}" "${pids[n]}"
    exited "$n"
  done
}

# Prints the names, permissions and checksums of the files of member 1.
files() {
  find data1 ${wal_dir:+"$wal_dir"} -printf '%p %y %m\n' -type f -exec cksum {} \; | sort
}

refuses() { # refuses SERVER PATTERN: the server fails to start as member 1, and changes no file
  local before
  before=$(files)
  launch "$1" 1
  exited 1
  if [ "$1" = nightjar ]; then equal $status 1; else [ $status -ne 0 ]; fi
  logged 1 "$2"
  if [ "$1" = nightjar ]; then not logged 1 '"level":"fatal"|forgot to set'; fi
  equal "$(files)" "$before"
}

run_printed_command() { # run_printed_command N
  local command
  command=$(grep -oP -m 1 'run: \K[^"]*' "m$1.log")
  sh -c "$command"
}

value() { etcdctl get "$1" --print-value-only; }
field() { grep -oP "^\"$1\" : \K.*"; }
revision() { etcdctl get key -w fields | field Revision; }
ids() { etcdctl member list -w fields | grep 'ID"'; }

put_megabytes() {
  local i
  for i in $(seq "$1"); do printf '%1000000d' "$i" | etcdctl put "large/$i" >/dev/null || return; done
}

# Writes compacted and uncompacted history, a lease and users, and enables authentication.
populate() {
  etcdctl put key compacted
  etcdctl put key old
  etcdctl compact 3 --physical
  etcdctl put key current
  etcdctl put deleted value
  etcdctl del deleted
  lease=$(etcdctl lease grant 3600 | cut -d ' ' -f 2)
  etcdctl put leased value --lease="$lease"
  etcdctl role add reader
  etcdctl role grant-permission reader read key
  etcdctl user add alice:secret
  etcdctl user grant-role alice reader
  etcdctl user add root:secret
  etcdctl user grant-role root root
  etcdctl auth enable
  export ETCDCTL_USER=root:secret
}

key_state() {
  revision
  etcdctl endpoint hashkv -w json | grep -oE '"hash":[0-9]+'
  # This command of etcdctl ignores the variable, and rejects the flag beside it.
  env -u ETCDCTL_COMMAND_TIMEOUT etcdctl --command-timeout=30s get '' --prefix | cksum
}

# Prints what populate has written.
state() {
  key_state
  etcdctl lease timetolive "$lease" --keys | sed 's/remaining([0-9]*s)//'
  ETCDCTL_USER=alice:secret etcdctl get key --rev=3
  not etcdctl get key --rev=2 2>&1 | grep '^Error: .*compacted'
  ETCDCTL_USER=alice:secret not etcdctl put key denied 2>&1 | grep '^Error: .*permission denied'
}

# Runs the commands of the first or second procedure in member/README.txt, which the migration guide must also have.
follow_readme() {
  local commands
  commands=$(awk -v n="$1" '/^To go back/ { i++ } i == n && sub(/^       /, "")' data1/member/README.txt)
  [[ $commands == *mv* && $(<"$DOCS/operating/migration.md") == *"$commands"* ]]
  commands=${commands/--data-dir=restored/$(member_flags 1) --data-dir=restored}
  (cd data1 && sh -c "${commands//\/tmp\/move.db/../move.db}")
  if [ -n "$wal_dir" ]; then
    mkdir -p data1/nightjar.old/wal
    mv "$wal_dir"/* data1/nightjar.old/wal
    mv data1/member/wal/* "$wal_dir"
  fi
}
