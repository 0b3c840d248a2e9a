/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.client.ClientSpeedScenario;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Cluster;
import dev.nightjar.bench.driver.ClusterSpec;
import dev.nightjar.bench.driver.Delays;
import dev.nightjar.bench.driver.LocalTarget;
import dev.nightjar.bench.driver.Member;
import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.everyday.EverydayScenario;
import dev.nightjar.bench.large.LargeStoreScenario;
import dev.nightjar.bench.load.Load;
import dev.nightjar.bench.report.Report;
import dev.nightjar.bench.result.Metric;
import dev.nightjar.bench.result.ResultWriter;
import dev.nightjar.bench.result.Results;
import dev.nightjar.bench.result.Row;
import dev.nightjar.bench.rivals.PatternsScenario;
import dev.nightjar.bench.rivals.RivalsScenario;
import dev.nightjar.bench.rivals.ZooKeeperRival;
import dev.nightjar.bench.scenario.Scale;
import dev.nightjar.bench.scenario.Scenario;
import dev.nightjar.bench.scenario.Trial;
import dev.nightjar.bench.standby.HarmScenario;
import dev.nightjar.bench.standby.PromotionScenario;
import dev.nightjar.bench.standby.StandbyScenario;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs scenarios at the quick scale on processes of the server of this build. */
@Tag("packaging")
class ScenariosTest {
    @TempDir
    Path directory;

    private Path data;
    private Target nightjar;

    @BeforeEach
    void writeStartScript() throws IOException {
        Path script = Files.writeString(directory.resolve("nightjar"), """
                #!/bin/sh
                exec '%s/bin/java' @../packaging/tree/lib/common.options -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx512m \\
                  -cp '%s' dev.nightjar.launcher.Main "$@"
                """.formatted(
                        System.getProperty("java.home"), System.getProperty("java.class.path")));
        Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
        data = Files.createDirectory(directory.resolve("data"));
        nightjar = new LocalTarget("Nightjar", script, data);
    }

    @Test
    void remote_run_leaves_other_keys_and_their_history_and_nothing_else() throws IOException, InterruptedException {
        try (Cluster cluster = nightjar.open(ClusterSpec.of(1))) {
            Client client = cluster.connect(0);
            ByteString key = ByteString.copyFromUtf8("/nightjar-bench/other");
            long revision = Client.await(client.put(key, key)).getHeader().getRevision();

            Invocation run = Invocation.of(
                    "--quick", "--endpoints=" + client.channel().authority(), "--out=" + directory.resolve("out"));

            assertThat(run.status()).as(run.output()).isZero();
            assertThat(Results.read(directory.resolve("out")).rows())
                    .extracting(Row::title)
                    .contains("Put, 1 client (warm)");
            ByteString all = ByteString.copyFrom(new byte[1]);
            for (long at : List.of(revision, 0L)) {
                RangeRequest everything = RangeRequest.newBuilder()
                        .setKey(all)
                        .setRangeEnd(all)
                        .setRevision(at)
                        .build();
                assertThat(Client.await(client.range(everything)).getKvsList())
                        .extracting(KeyValue::getKey)
                        .containsExactly(key);
            }
            assertThat(Client.await(client.call(
                                    LeaseGrpc.getLeaseLeasesMethod(), LeaseLeasesRequest.getDefaultInstance()))
                            .getLeasesList())
                    .isEmpty();
        }
    }

    @Test
    void local_run_reports_rows_and_leaves_no_processes_or_data() throws IOException, InterruptedException {
        List<Scenario> scenarios = Scenarios.all().stream()
                .filter(scenario -> Set.of("memory", "watchers", "watchers-10m", "kubernetes", "restart")
                        .contains(scenario.name()))
                .toList();
        StringWriter output = new StringWriter();

        int failures = runner(output).run(scenarios);

        assertThat(failures).as(output.toString()).isZero();
        assertThat(Results.read(directory).rows())
                .filteredOn(row -> row.title().equals("Put of 500 new keys"))
                .singleElement()
                .satisfies(row -> assertThat(row.values()).containsKeys(Metric.P99_MILLIS, Metric.SERVER_CPU_MICROS));
        assertNothingIsLeft();
    }

    @Test
    void everyday_scenario_runs_with_mutual_tls() throws IOException, InterruptedException {
        StringWriter output = new StringWriter();

        int failures = runner(output).run(List.of(new EverydayScenario()));

        assertThat(failures).as(output.toString()).isZero();
        assertThat(Results.read(directory).rows())
                .allSatisfy(row -> assertThat(row.values()).as(row.title()).isNotEmpty())
                .extracting(Row::title)
                .contains("Everyday, first 20 s, list", "Rolling restart, event", "10 s after saturation, event");
        assertNothingIsLeft();
    }

    @Test
    void steady_scenarios_report_the_start_and_the_steady_state() throws IOException, InterruptedException {
        List<Scenario> scenarios = Scenarios.all().stream()
                .filter(scenario -> scenario.name().matches("steady-.*[^0]"))
                .toList();
        StringWriter output = new StringWriter();

        int failures = runner(output).run(scenarios);

        assertThat(failures).as(output.toString()).isZero();
        assertThat(Report.write(Results.read(directory), directory))
                .content()
                .contains("first minute, put", "10–15 min, event", "3 members (steady)", "watchers (steady)");
        assertThat(directory.resolve("everyday-cluster-over-time.svg"))
                .content()
                .contains("Minutes");
        assertNothingIsLeft();
    }

    @Test
    void standby_scenarios_report_the_cost_the_lag_and_the_pause() throws IOException, InterruptedException {
        StringWriter output = new StringWriter();

        int failures = runner(output).run(List.of(new StandbyScenario(), new HarmScenario(), new PromotionScenario()));

        assertThat(failures).as(output.toString()).isZero();
        assertThat(Results.read(directory).rows())
                .extracting(Row::title)
                .contains(
                        "Source alone",
                        "Source with a watcher",
                        "Source with a standby",
                        "Lag of a standby",
                        "Far behind, median",
                        "Bootstrap of 1 MB",
                        "Promotion of 1 MB, pause of writes");
        assertNothingIsLeft();
    }

    @Test
    void large_scenario_reports_durations_bystanders_and_disk_use() throws IOException, InterruptedException {
        StringWriter output = new StringWriter();

        int failures = runner(output).run(List.of(new LargeStoreScenario()));

        assertThat(failures).as(output.toString()).isZero();
        assertThat(Results.read(directory).rows())
                .extracting(Row::title)
                .contains(
                        "Disk, sequential read",
                        "A new member catches up, bystander",
                        "Compaction, read",
                        "Data directory, peak",
                        "Snapshot restore",
                        "Backup restore");
        assertNothingIsLeft();
    }

    @Test
    void client_scenario_measures_both_libraries() throws IOException, InterruptedException {
        StringWriter output = new StringWriter();

        int failures = runner(output).run(List.of(new ClientSpeedScenario()));

        assertThat(failures).as(output.toString()).isZero();
        assertThat(Results.read(directory).rows())
                .extracting(Row::title)
                .hasSize(14)
                .contains("Put until its event, NightjarClient", "Put until its event, jetcd")
                .contains("50 idle watches, NightjarClient: CPU of the server");
        assertNothingIsLeft();
    }

    /** Leaves out NATS, whose server would need Go. */
    @Test
    void rivals_scenario_reports_a_column_for_each_store() throws IOException, InterruptedException {
        StringWriter output = new StringWriter();

        int failures = runner(output).run(List.of(new RivalsScenario(List.of(new ZooKeeperRival()))));

        assertThat(failures).as(output.toString()).isZero();
        assertThat(Report.write(Results.read(directory), directory))
                .content()
                .contains("| | Nightjar | ZooKeeper |")
                .containsPattern("put, 100 clients, puts/s \\| [\\d.,]+ \\| [\\d.,]+ \\|")
                .containsPattern("put, 1 client: p99, ms \\| [\\d.,]+ \\| [\\d.,]+ \\|")
                .containsPattern("get, 100 clients: CPU time of all members, µs each \\| [\\d.,]+ \\| [\\d.,]+ \\|")
                .containsPattern("18 watchers have it, events/s \\| [\\d.,]+ \\| n/a \\|");
        assertNothingIsLeft();
    }

    @Test
    void patterns_scenario_reports_events_and_the_cost_of_a_put() throws IOException, InterruptedException {
        StringWriter output = new StringWriter();

        int failures = runner(output).run(List.of(new PatternsScenario(List.of())));

        assertThat(failures).as(output.toString()).isZero();
        assertThat(Report.write(Results.read(directory), directory))
                .content()
                .containsPattern("20 subscribers of 10 names, 1 in flight, events/s \\| [\\d.,]+ \\|")
                .containsPattern("Put, subscribers of patterns: 100, 1 in flight, puts/s \\| [\\d.,]+ \\|");
        assertNothingIsLeft();
    }

    @Test
    void interrupted_run_keeps_its_rows_and_leaves_no_processes_or_data() throws IOException {
        Scenario interrupted = new Scenario() {
            @Override
            public String name() {
                return "interrupted";
            }

            @Override
            public String description() {
                return name();
            }

            @Override
            public Duration estimate(Scale scale) {
                return Duration.ZERO;
            }

            @Override
            public void run(Trial trial) throws IOException, InterruptedException {
                Cluster cluster = trial.open(1);
                Client client = cluster.connect(0);
                trial.report(Row.named("Before").figure(1, "s"));
                Thread.currentThread().interrupt();
                Load.closedLoop(1, (_, _) -> client.get(cluster.key("a"))).runFor(Duration.ofDays(1));
            }
        };

        assertThatThrownBy(() -> runner(new StringWriter()).run(List.of(interrupted)))
                .isInstanceOf(InterruptedException.class);

        assertThat(Results.read(directory).rows()).extracting(Row::title).containsExactly("Before");
        assertNothingIsLeft();
    }

    @Test
    void crashed_member_is_reported_with_its_log() throws IOException, InterruptedException {
        try (Cluster cluster = nightjar.open(ClusterSpec.of(1))) {
            Member member = cluster.members().getFirst();
            ProcessHandle.of(member.pid()).orElseThrow().destroyForcibly();
            while (member.isRunning()) {
                Delays.waitFor(Duration.ofMillis(1));
            }

            assertThatThrownBy(cluster::close)
                    .hasMessageContainingAll("m0 has exited with status 137", "its log ends with");
        }
        assertNothingIsLeft();
    }

    private Runner runner(StringWriter output) throws IOException {
        return new Runner(
                List.of(nightjar),
                Scale.QUICK,
                _ -> 1,
                new ResultWriter(directory, Map.of(), Map.of(nightjar.label(), "test")),
                new PrintWriter(output));
    }

    private void assertNothingIsLeft() {
        assertThat(data).isEmptyDirectory();
        assertThat(ProcessHandle.current().children()).isEmpty();
    }
}
