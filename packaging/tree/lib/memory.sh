# Sourced by launch.sh. Divides the memory of the container or machine between the JVM itself, the heap, and the off-heap
# memory that network buffers and the key index share. The JVM's own options cannot do that: they give the heap a percentage, and ignore the fixed costs.

min_memory_mib=176 # leaves a heap that can hold concurrent requests of the default maximum size
min_reserved_mib=104 # a loaded JVM without the optimizing compiler takes about 90 MiB, whatever the limit
min_off_heap_mib=16 # the smallest limit leaves 17 MiB
initial_heap_mib=32 # G1 fills whatever heap it has with garbage, and adds more when collections become frequent

# Lowers $limit_mib to the number of bytes in a cgroup file, unless the file is missing or says "max".
apply_limit() { # apply_limit FILE
  [ -r "$1" ] || return 0
  read -r bytes <"$1" || return 0
  case $bytes in '' | *[!0-9]* | ???????????????????*) return 0 ;; esac # 19 digits mean "no limit" in cgroup v1
  if [ $((bytes / 1048576)) -lt "$limit_mib" ]; then limit_mib=$((bytes / 1048576)); fi
}

# Sets $limit_mib to the smallest of the machine's memory and the limits of this process's cgroup and its ancestors.
find_memory_limit() { # find_memory_limit ROOT: the directory that contains proc and sys
  read -r _ limit_mib _ <"$1/proc/meminfo"
  limit_mib=$((limit_mib / 1024))
  [ -r "$1/proc/self/cgroup" ] || return 0
  while IFS=: read -r _ controllers group; do
    # In a container, the mount may be rooted at the container's own cgroup; the walk then finds the limit at the top.
    while :; do
      case ,$controllers, in
        ,,)
          apply_limit "$1/sys/fs/cgroup$group/memory.max"
          apply_limit "$1/sys/fs/cgroup$group/memory.high"
          ;;
        *,memory,*) apply_limit "$1/sys/fs/cgroup/memory$group/memory.limit_in_bytes" ;;
      esac
      case $group in */*) group=${group%/*} ;; *) break ;; esac
    done
  done <"$1/proc/self/cgroup"
}

refuse() { # refuse CAUSE REMEDY
  printf 'nightjar: cannot start: %s\n%s\n' "$1" "$2" >&2
  exit 1
}

# Adds the JVM options for $limit_mib to $memory_options, or exits if the server cannot run in that much memory.
size_memory() {
  if [ "$limit_mib" -lt $min_memory_mib ]; then
    refuse "the memory limit is $limit_mib MiB, and the server needs at least $min_memory_mib MiB." \
      'Raise the limit of the container or service; 512 MiB is recommended.'
  fi
  if [ "$limit_mib" -lt 384 ]; then
    # The optimizing compiler needs up to 50 MiB. G1 rounds large arrays up to whole regions. Full collections of so
    # small a heap are far shorter than an election timeout.
    memory_options="-XX:TieredStopAtLevel=1 -XX:-UseG1GC -XX:+UseSerialGC"
  fi
  if is_heap_size_given; then
    [ -z "${NIGHTJAR_HEAP_PERCENT:-}" ] || refuse 'NIGHTJAR_HEAP_PERCENT has no effect if a JVM option sets the heap size.' 'Remove one of them.'
    return 0
  fi
  heap_percent=${NIGHTJAR_HEAP_PERCENT:-50}
  case $heap_percent in [5-8][0-9] | 90) ;; *) refuse "NIGHTJAR_HEAP_PERCENT is \"$heap_percent\"." 'Set it to a number from 50 to 90.' ;; esac
  # The reserve is for the JVM's classes, compiled code, compilers and threads, the S3 client, the kernel's memory for the
  # process, and enough page cache to make progress. The heap and the off-heap memory share the rest.
  reserved_mib=$((limit_mib < 384 ? limit_mib * 3 / 8 : 144))
  heap_mib=$(((limit_mib - reserved_mib) * heap_percent / 100))
  min_heap_mib=$((limit_mib < 384 ? heap_mib : initial_heap_mib)) # the serial collector grows only by full collections
  # Any further reserve comes out of the off-heap memory: a member survives a key index that exceeds it, but not a full heap.
  if [ $reserved_mib -lt $min_reserved_mib ]; then reserved_mib=$min_reserved_mib; fi
  if [ "$limit_mib" -gt 512 ]; then reserved_mib=$((reserved_mib + (limit_mib - 512) / 64)); fi # G1's tables and page tables
  off_heap_mib=$((limit_mib - reserved_mib - heap_mib))
  if [ $off_heap_mib -lt $min_off_heap_mib ]; then
    refuse "NIGHTJAR_HEAP_PERCENT=$heap_percent leaves less than $min_off_heap_mib MiB for network buffers and keys." \
      'Lower it, or raise the memory limit.'
  fi
  # The pool enforces the off-heap limit. The JVM's limit only catches leaks, because reaching it makes allocations fail.
  memory_options="$memory_options -Xms${min_heap_mib}m -Xmx${heap_mib}m -XX:MaxDirectMemorySize=${heap_mib}m"
  memory_options="$memory_options -Dnightjar.maxOffHeapBytes=$((off_heap_mib * 1048576))"
}

# Bounds the freed memory that glibc keeps, which nothing counts. By default, each of up to eight arenas per CPU stays at
# its own peak, and the first large buffer that is freed moves all later ones into the arenas. The caller's settings win.
limit_malloc() {
  [ "$limit_mib" -lt 2048 ] || return 0
  export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-$((limit_mib / 128))}"
  export MALLOC_MMAP_THRESHOLD_="${MALLOC_MMAP_THRESHOLD_:-131072}"
}

is_heap_size_given() {
  case "${NIGHTJAR_JAVA_OPTS:-} ${JDK_JAVA_OPTIONS:-} ${JAVA_TOOL_OPTIONS:-}" in
    *-Xm[sx]* | *HeapSize=* | *-XX:M??RAM* | *-XX:InitialRAM*) return 0 ;;
  esac
  return 1
}

# Sets $memory_options and glibc's variables. Without /proc, the maximum heap size is the percentage in server.options.
choose_memory_options() {
  memory_options=
  if [ -r /proc/meminfo ]; then
    find_memory_limit ''
    size_memory
    limit_malloc
  elif [ -n "${NIGHTJAR_HEAP_PERCENT:-}" ]; then
    refuse 'NIGHTJAR_HEAP_PERCENT works only on Linux.' 'Set the heap size with NIGHTJAR_JAVA_OPTS=-Xmx instead.'
  elif ! is_heap_size_given; then
    memory_options=-Xms${initial_heap_mib}m
  fi
}
