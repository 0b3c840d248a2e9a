# Sourced by bin/nightjar, and by ./nightjar in a clone:  become ARGUMENT...  puts the JVM in the place of the shell, so that
# signals reach it. Wants
#   java             the program
#   options          the directory of this file, with the options of the JVM
#   jars             the directory of server.jar and ctl.jar
#   server_archive   classes that were loaded and linked in a training run, which make a start twice as fast.
#   client_archive   Each fits one JVM and one jar; without it everything works, only slower.

# Sets classes, the directory of the jars by a path that is right wherever they lie. An archive knows its jar by the path that
# it had in training, and Java looks for each class whether that is still there: if not, the server takes 4 MB more.
find_classes() {
  classes=$jars
  if [ -e /proc/self/fd ]; then
    exec 8<"$jars"
    classes=/proc/self/fd/8
  fi
}

become() {
  case "${1:-} ${2:-}" in
    "ctl "*)
      shift
      become_client "$@"
      ;;
    "snapshot save") become_client "$@" ;; # asks a server; what else there is of snapshots works on files
  esac
  become_server "$@"
}

become_server() {
  find_classes
  set -- -cp "$classes/server.jar" dev.nightjar.launcher.Main "$@"
  # A variable's words are options of the JVM, so they are meant to be split.
  # shellcheck disable=SC2086
  set -- ${NIGHTJAR_JAVA_OPTS:-} "$@"
  case ${NIGHTJAR_JAVA_OPTS:-} in
    *-Xmx* | *-XX:MaxHeapSize*) ;; # which may be less
    *) set -- -XX:InitialHeapSize=128m -XX:MinHeapSize=128m "$@" ;; # room for recent history without constant marking
  esac
  if [ -e "$server_archive" ]; then set -- "-XX:AOTCache=$server_archive" "$@"; fi
  if [ -e /proc/self ]; then set -- "@$options/linux.options" "$@"; fi
  exec "$java" "@$options/common.options" "@$options/server.options" "$@"
}

become_client() {
  find_classes
  set -- -cp "$classes/ctl.jar" dev.nightjar.ctl.Ctl "$@"
  if [ -e "$client_archive" ]; then set -- "-XX:AOTCache=$client_archive" "$@"; fi
  exec "$java" "@$options/common.options" "@$options/client.options" "$@"
}
