# Sourced by the scripts in this directory. Sets $root (the checkout), $java and $jar, and builds the jar if it is
# missing or older than its sources.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
. "$root/build-support/find-jdk"
require_jdk
java=$jdk/bin/java
jar=$root/bench/target/dist/nightjar-bench.jar

jar_is_current() {
  local sources=("$root"/{common/*,server/{consensus,core},libraries/{store,rpc,client},tools/cli-support,bench}/{pom.xml,src/main})
  [ -e "$jar" ] && [ -z "$(find "$root/pom.xml" "${sources[@]}" -newer "$jar" -print -quit)" ]
}

build_jar() {
  local log=$root/bench/target/build.log
  mkdir -p "${log%/*}"
  printf 'bench: building; this takes about a minute (log: %s)\n' "$log" >&2
  if ! (cd "$root" && JAVA_HOME=$jdk ./mvnw -B --threads 1C -Pdist -Dmaven.test.skip=true \
    -Dmaven.javadoc.skip=true -pl bench -am package) >"$log" 2>&1 </dev/null; then
    rm -f "$jar"
    printf 'bench: the build failed:\n' >&2
    grep -m 20 '^\[ERROR\] ' "$log" >&2 || tail -n 20 "$log" >&2
    exit 1
  fi
}

jar_is_current || build_jar
