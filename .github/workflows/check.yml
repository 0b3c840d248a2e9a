name: check

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A new push to a pull request cancels the run for its previous commit. Every commit on main is checked.
concurrency:
  group: check-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  gate:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      # Sets JAVA_HOME, which build-support/find-jdk checks first.
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
          cache: maven

      - run: ./check --full

      - name: Upload the test reports and server logs
        if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: test-reports-${{ matrix.os }}
          path: |
            target/check.log
            **/target/surefire-reports
            tests/integration/target/servers/**/*.log
          retention-days: 14

  list-suites:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - id: list
        run: echo "names=$(awk '/^[a-z]/ && $2 !~ /kubernetes/ { print $1 }' build-support/suites | jq -cnR '[inputs]')" >>"$GITHUB_OUTPUT"

  suite:
    needs: list-suites
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list-suites.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25

      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/integration/clients/go/go.mod
          cache: false

      - uses: mamba-org/setup-micromamba@v2

      # As root, the suite installs its other tools, and can inject faults on real disks.
      - run: sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" ./check --suite ${{ matrix.suite }}

      - name: Make the files of the tests readable
        if: failure()
        run: sudo chown -R "$USER" .

      - name: Upload the test reports, server logs and fuzzer findings
        if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: test-reports-${{ matrix.suite }}
          path: |
            target/check-*.log
            **/target/surefire-reports
            tests/integration/target/servers/**/*.log
            tests/integration/target/fuzz
          retention-days: 14

  # Many other tests read procfs or run Linux tools.
  desktop:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {os: windows-2025, nightjar: ./nightjar.cmd, mvnw: ./mvnw.cmd}
          - {os: macos-15, nightjar: ./nightjar, mvnw: ./mvnw}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: |
            17
            25
          cache: maven

      - name: Run the quick start
        run: |
          ${{ matrix.nightjar }} ctl version
          ${{ matrix.nightjar }} --data-dir "$RUNNER_TEMP/my data" &
          ${{ matrix.nightjar }} ctl --dial-timeout=60s --command-timeout=60s put greeting hello
          ${{ matrix.nightjar }} ctl get greeting | grep hello

      - name: Run the storage and cluster tests
        run: ${{ matrix.mvnw }} -B -Dgroups=platform -pl server/server -am package

      - name: Run the JUnit extension on Java 25 and 17
        run: |
          ${{ matrix.nightjar }} install
          ${{ matrix.mvnw }} -B -f examples/junit-jetcd test
          JAVA_HOME=${JAVA_HOME_17_X64:-$JAVA_HOME_17_ARM64} ${{ matrix.mvnw }} -B -f examples/java-17 test

      - name: Upload the test reports
        if: failure()
        uses: actions/upload-artifact@v5
        with:
          name: test-reports-${{ matrix.os }}
          path: '**/target/surefire-reports'
          retention-days: 14
