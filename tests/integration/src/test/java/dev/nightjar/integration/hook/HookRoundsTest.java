/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.hook;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.backup.Snapshots;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/**
 * Runs one hook with a program and one with a directory through seeded rounds of faults. Every transaction writes a new
 * serial number, by which the input of the program and the states of the directory are found in a model.
 */
@OnEveryServer(ClusterSize.ONE)
@EnabledOnOs(OS.LINUX)
@Timeout(value = 30, unit = TimeUnit.MINUTES) // includes building etcd
@Tag("operations")
class HookRoundsTest {
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 4);
    private static final String SERIAL = "serial";

    /** Is slow, so that kills hit it, and fails once for each time that the test creates the file. */
    private static final String STREAM_PROGRAM = """
            exec >>runs; echo begin; cat; sleep 0.2
            if rm fail 2>/dev/null; then echo failed; exit 1; fi
            echo succeeded
            """;

    private static final String DIRECTORY_PROGRAM = "read -r serial <out/serial; sleep 0.2; echo $serial >>reloads";

    private enum Fault {
        KILL,
        COMPACTION,
        FAILOVER,
        RESTORE
    }

    /** The state after a transaction, and the serial of the one before it. */
    private record Version(int parent, Map<String, String> keys) {}

    private final long seed = Seeds.seed();
    private final RandomGenerator random = Seeds.generator(seed, 0);
    private final NavigableMap<Integer, Version> versions =
            new ConcurrentSkipListMap<>(Map.of(0, new Version(0, Map.of())));
    private final ServerKind kind;
    private final Path directory;
    private final Cluster cluster;
    private final List<HookProcess> hooks = new ArrayList<>();

    /** The serials that a restore has gone back to. */
    private final List<Integer> restored = new ArrayList<>();

    private int head;
    private long revision;

    HookRoundsTest(ServerKind kind) throws IOException {
        this.kind = kind;
        directory = FreshServer.newDirectory();
        cluster = Cluster.start(kind, directory, 3);
    }

    @AfterEach
    void stop() {
        hooks.forEach(HookProcess::close);
        cluster.close();
    }

    @Test
    void every_change_arrives_in_order_and_readers_see_whole_revisions() throws Exception {
        write(3);
        String endpoints = IntStream.range(0, 3)
                .mapToObj(i -> cluster.server(i).endpoint())
                .collect(Collectors.joining(","));
        hooks.add(new HookProcess(
                directory, endpoints, "--prefix=app/", "--state-file=stream.state", "--", "sh", "-c", STREAM_PROGRAM));
        hooks.add(new HookProcess(
                directory,
                endpoints,
                "--prefix=app/",
                "--state-file=out.state",
                "--into=out",
                "--",
                "sh",
                "-c",
                DIRECTORY_PROGRAM));
        awaitHooks();
        AtomicBoolean reading = new AtomicBoolean(true);
        CompletableFuture<Integer> reads = CompletableFuture.supplyAsync(
                () -> readWhile(reading), Thread.ofPlatform().daemon()::start);
        List<Fault> faults = new ArrayList<>(List.of(Fault.values()));
        Collections.shuffle(faults, random);
        try {
            for (int round = 0; round < ROUNDS; round++) {
                Fault fault = round < faults.size() ? faults.get(round) : faults.get(random.nextInt(faults.size()));
                int resetsBefore = checkRuns();
                inject(fault);
                killAtRandom();
                awaitHooks();
                assertThat(checkRuns() > resetsBefore)
                        .as("a reset in round %d, %s", round, fault)
                        .isEqualTo(fault == Fault.COMPACTION || fault == Fault.RESTORE);
                assertThat(files(directory.resolve("out")))
                        .isEqualTo(version(head).keys());
            }
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError("see " + directory + "; " + Seeds.replayCommand(HookRoundsTest.class, seed), e);
        } finally {
            reading.set(false);
        }
        assertThat(reads.join()).isPositive();
        hooks.forEach(hook -> assertThat(hook.terminate()).isZero());
        assertThat(hooks.getLast().output()).doesNotContain("repairing", "moved");
        assertThat(HookProcess.read(directory.resolve("reloads"))
                        .lines()
                        .map(Integer::valueOf)
                        .filter(serial -> !restored.contains(serial))
                        .toList())
                .isSorted();
        cluster.close();
        FreshServer.deleteTree(directory);
    }

    private void inject(Fault fault) throws IOException {
        switch (fault) {
            case KILL -> {
                Files.writeString(directory.resolve("fail"), "");
                killAtRandom();
            }
            case COMPACTION -> {
                hooks.forEach(HookProcess::kill);
                write(5);
                api().compact(revision);
                cluster.awaitConvergence();
                for (HookProcess hook : hooks) {
                    hook.start();
                }
            }
            case FAILOVER -> {
                write(3);
                cluster.server(cluster.leader()).kill();
                write(3);
                cluster.startAll();
            }
            case RESTORE -> restore();
        }
    }

    private void restore() {
        Path snapshot = Snapshots.save(api(), directory.resolve("snapshot.db"));
        int saved = head;
        restored.add(saved);
        write(5);
        String members = IntStream.range(0, 3)
                .mapToObj(i -> "m" + i + "=" + cluster.peerUrl(i))
                .collect(Collectors.joining(","));
        IntStream.range(0, 3).forEach(i -> cluster.server(i).kill());
        for (int i = 0; i < 3; i++) {
            Path data = cluster.server(i).dataDirectory();
            FreshServer.deleteTree(data);
            List<String> command = new ArrayList<>(List.of(
                    kind.isEtcd() ? EtcdBinaries.etcdutl().toString() : Installation.script(),
                    "snapshot",
                    "restore",
                    snapshot.toString(),
                    "--data-dir=" + data,
                    "--name=m" + i,
                    "--initial-cluster=" + members,
                    "--initial-advertise-peer-urls=" + cluster.peerUrl(i)));
            // Nightjar reuses the revisions here, which a client of etcd cannot always detect.
            command.addAll(
                    kind.isEtcd()
                            ? List.of("--bump-revision=" + 1000 * restored.size(), "--mark-compacted")
                            : List.of("--bump-revision=0"));
            var _ = Commands.run(directory, HookProcess.TIMEOUT, command);
        }
        cluster.startAll();
        head = saved;
    }

    /** Kills each hook at a random moment after it has begun to handle a change. */
    private void killAtRandom() throws IOException {
        for (HookProcess hook : hooks) {
            write(1);
            Path witness = directory.resolve(hook == hooks.getFirst() ? "runs" : "out/serial");
            hook.await(
                    "serial " + head,
                    () -> HookProcess.read(witness)
                            .contains(hook == hooks.getFirst() ? "\"" + head + "\"" : "" + head));
            write(random.nextInt(8));
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(random.nextInt(400)));
            hook.kill();
            write(1 + random.nextInt(3));
            hook.start();
        }
    }

    private ApiClient api() {
        IntStream.range(0, 3).forEach(i -> cluster.api(i).resetBackoff());
        ApiClient api = cluster.api(cluster.leader());
        Await.untilSuccess("a read", HookProcess.TIMEOUT, api::revision);
        return api;
    }

    private Version version(int serial) {
        return Objects.requireNonNull(versions.get(serial));
    }

    private void write(int transactions) {
        ApiClient api = api();
        for (int i = 0; i < transactions; i++) {
            int serial = versions.lastKey() + 1;
            Map<String, String> keys = new TreeMap<>(version(head).keys());
            TxnRequest.Builder txn = TxnRequest.newBuilder();
            for (String name : List.of(SERIAL, "a/" + random.nextInt(5), "b/" + random.nextInt(3) + "/c")) {
                if (name.equals(SERIAL) || random.nextInt(3) > 0) {
                    keys.put(name, Integer.toString(serial));
                    txn.addSuccessBuilder()
                            .setRequestPut(ApiClient.putRequest(
                                    "app/" + name, ByteString.copyFromUtf8(Integer.toString(serial))));
                } else {
                    keys.remove(name);
                    txn.addSuccessBuilder()
                            .getRequestDeleteRangeBuilder()
                            .setKey(ByteString.copyFromUtf8("app/" + name));
                }
            }
            versions.put(serial, new Version(head, keys));
            revision = api.kv().txn(txn.build()).getHeader().getRevision();
            head = serial;
        }
    }

    private void awaitHooks() {
        hooks.getFirst()
                .await(
                        "the input up to " + head,
                        () -> isSaved("stream.state")
                                && HookProcess.read(directory.resolve("runs")).contains("\"" + head + "\"")
                                && HookProcess.read(directory.resolve("runs")).endsWith("succeeded\n"));
        hooks.getLast()
                .await(
                        "the reload for " + head,
                        () -> isSaved("out.state")
                                && HookProcess.read(directory.resolve("reloads"))
                                        .endsWith(head + "\n"));
    }

    private boolean isSaved(String stateFile) {
        return HookProcess.read(directory.resolve(stateFile)).contains("\"revision\":" + revision + ",");
    }

    /** Checks the input of all runs so far, and returns the number of resets. */
    private int checkRuns() {
        List<Integer> handled = new ArrayList<>();
        Map<String, String> keys = new TreeMap<>();
        int last = -1;
        int resets = 0;
        boolean running = false;
        boolean inSnapshot = false;
        for (String line : HookProcess.read(directory.resolve("runs")).lines().toList()) {
            if (!line.startsWith("{")) {
                assertThat(running).as("runs do not overlap").isEqualTo(!line.equals("begin"));
                assertThat(inSnapshot).isFalse();
                running = !running;
                if (line.equals("succeeded")) {
                    handled.add(last);
                }
                last = -1;
                continue;
            }
            JsonObject json = JsonParser.parseString(line).getAsJsonObject();
            switch (json.get("type").getAsString()) {
                case "reset" -> {
                    keys.clear();
                    inSnapshot = true;
                    resets++;
                }
                case "snapshot" -> apply(json, keys);
                case "synced" -> {
                    inSnapshot = false;
                    last = serial(keys);
                    assertThat(keys).isEqualTo(version(last).keys());
                }
                default -> {
                    Version version = version(serial(apply(json, new TreeMap<>())));
                    assertThat(last < 0 ? handled : List.of(last))
                            .as("no gap before %s", line)
                            .contains(version.parent());
                    assertThat(apply(
                                    json,
                                    new TreeMap<>(version(version.parent()).keys())))
                            .isEqualTo(version.keys());
                    last = serial(version.keys());
                }
            }
        }
        assertThat(handled).endsWith(head);
        return resets;
    }

    private static int serial(Map<String, String> keys) {
        return Integer.parseInt(Objects.requireNonNull(keys.get(SERIAL)));
    }

    private static Map<String, String> apply(JsonObject line, Map<String, String> keys) {
        for (JsonElement element : line.getAsJsonArray("events")) {
            JsonObject event = element.getAsJsonObject();
            String name = event.get("key").getAsString().substring("app/".length());
            if (event.get("type").getAsString().equals("put")) {
                keys.put(name, event.get("value").getAsString());
            } else {
                keys.remove(name);
            }
        }
        return keys;
    }

    /** Reads the directory as the guide describes, and returns how many whole states it has seen. */
    private int readWhile(AtomicBoolean reading) {
        Path link = directory.resolve("out/..data");
        int reads = 0;
        while (reading.get()) {
            try {
                Path target = Files.readSymbolicLink(link);
                Map<String, String> keys = files(link.resolveSibling(target));
                if (Files.readSymbolicLink(link).equals(target)) {
                    assertThat(keys).isEqualTo(version(serial(keys)).keys());
                    reads++;
                }
            } catch (IOException | UncheckedIOException _) {
                assertThat(link).isSymbolicLink(); // the generation has been replaced
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
        }
        return reads;
    }

    private static Map<String, String> files(Path top) throws IOException {
        Map<String, String> files = new TreeMap<>();
        try (Stream<Path> entries = Files.list(top)) {
            for (Path entry : entries.toList()) {
                String name = String.valueOf(entry.getFileName());
                if (name.startsWith("..")) {
                    continue;
                }
                if (Files.isDirectory(entry)) {
                    files(entry).forEach((inner, value) -> files.put(name + "/" + inner, value));
                } else {
                    files.put(name, Files.readString(entry));
                }
            }
        }
        return files;
    }
}
