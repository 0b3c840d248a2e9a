# Sourced by bin/nightjar, and by ./nightjar in a source checkout. `launch ARGUMENT...` replaces the shell with the JVM, so
# that signals reach it. Requires these variables:
#   java               the java executable
#   options            the directory of this file and the JVM option files
#   jars               the directory of server.jar, ctl.jar and etcd, a link to the java executable
#   server_aot_cache   AOT caches from the training run, which halve the startup time. Each is specific to one JVM
#   client_aot_cache   and one jar, and is optional.

# Sets $classes to a path of the jar directory that is independent of the installation directory. The AOT cache records the
# jar's path during training; if that path does not exist at run time, the server uses 4 MB more memory.
find_classes() {
  classes=$jars
  if [ -e /proc/self/fd ]; then
    exec 8<"$jars"
    classes=/proc/self/fd/8
  fi
}

# The JVM takes the encoding of arguments, environment and file names from the locale, and no option overrides that. Selects a
# UTF-8 locale with English messages and number formats. On macOS and with musl any name will do; old glibc systems lack C.UTF-8.
use_utf8_locale() {
  utf8_locale=C.UTF-8
  if [ -e /usr/lib/locale/locale-archive ] && [ ! -d /usr/lib/locale/C.utf8 ] && [ ! -d /usr/lib/locale/C.UTF-8 ]; then
    case $(locale -a 2>/dev/null) in *en_US.utf8*) utf8_locale=en_US.UTF-8 ;; esac
  fi
  { export LC_ALL="$utf8_locale"; } 2>/dev/null # bash warns if the system lacks the locale
}

# Scripts that start `etcd` look for a process of that name. Running a link from the PATH sets both the process name and the
# first word of the command line; sh has no `exec -a`, which would set only the latter.
keep_etcd_name() {
  if [ "${0##*/}" = etcd ] && [ -e /proc/self/exe ] && [ "$jars/etcd" -ef "$java" ]; then
    PATH=$classes:$PATH
    java=etcd
  fi
}

# The JVM ignores TMPDIR. A container with a read-only root file system can often write only to /dev/shm.
find_temporary_directory() {
  case "${JDK_JAVA_OPTIONS:-} ${JAVA_TOOL_OPTIONS:-}" in *-Djava.io.tmpdir=*) return 1 ;; esac
  for temporary in "${TMPDIR:-}" /tmp /dev/shm; do
    if [ -d "$temporary" ] && [ -w "$temporary" ]; then return 0; fi
  done
  return 1
}

# A terminal is not enough. Tools that start `etcd` parse its log through one, and a container's log is collected even if it has
# one. The server is then the first process, or runs in our image, which sets the variable.
is_read_by_a_person() {
  [ -t 2 ] && [ "${0##*/}" != etcd ] && [ $$ -ne 1 ] && [ -z "${NIGHTJAR_SWAP_CHECK:-}" ]
}

is_java_25() {
  [ -r "${java%/bin/*}/release" ] || return 1
  while IFS= read -r property; do
    case $property in JAVA_VERSION=\"25[!0-9]*) return 0 ;; esac
  done <"${java%/bin/*}/release"
  return 1
}

launch() {
  case "${1:-} ${2:-}" in
    "ctl "*)
      shift
      exec_client "$@"
      ;;
    "snapshot save") exec_client "$@" ;; # needs a server; the other snapshot commands work on files
    "help ctl")
      shift 2
      exec_client help "$@"
      ;;
    "help snapshot") if [ "${3:-}" = save ]; then exec_client "$@"; fi ;;
    # Each jar prints the completion script of its own commands.
    "completion bash" | "completion zsh") if [ $# -eq 2 ]; then (exec_client "$@"); fi ;;
  esac
  exec_server "$@"
}

exec_server() {
  use_utf8_locale
  unset LANGUAGE # it would translate the system's error messages, by which a full disk is recognized
  find_classes
  set -- -cp "$classes/server.jar" dev.nightjar.launcher.Main "$@"
  # Word splitting is intended: the variable can hold several JVM options.
  # shellcheck disable=SC2086
  set -- ${NIGHTJAR_JAVA_OPTS:-} "$@"
  . "$options/memory.sh"
  choose_memory_options
  # shellcheck disable=SC2086
  set -- $memory_options "$@"
  if [ -e "$server_aot_cache" ]; then set -- "-XX:AOTCache=$server_aot_cache" "$@"; fi
  if is_java_25; then set -- -XX:-IgnoreUnrecognizedVMOptions "$@"; fi # reports a misspelled option
  if find_temporary_directory; then set -- "-Djava.io.tmpdir=$temporary" "$@"; fi
  if is_read_by_a_person; then set -- -Dnightjar.terminal=true "$@"; fi
  keep_etcd_name
  exec "$java" "@$options/common.options" "@$options/server.options" "$@"
}

exec_client() {
  find_classes
  set -- -cp "$classes/ctl.jar" dev.nightjar.ctl.Ctl "$@"
  case " $* " in *" snapshot "*) set -- "@$options/snapshot.options" "$@" ;; esac
  set -- "-Dnightjar.caller.locale=${LC_ALL:-}" "$@" # restored for the commands that `lock` and `watch` run
  if find_temporary_directory; then set -- "-Djava.io.tmpdir=$temporary" "$@"; fi
  use_utf8_locale
  if [ -e "$client_aot_cache" ]; then set -- "-XX:AOTCache=$client_aot_cache" "$@"; fi
  exec "$java" "@$options/common.options" "@$options/client.options" "$@"
}
