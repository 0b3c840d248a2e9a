/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.History;
import dev.nightjar.integration.support.check.StreamLog;
import dev.nightjar.integration.support.check.WatchLog;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.integration.support.faults.WriteLedger;
import dev.nightjar.integration.support.faults.WriteWorkload;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Repeatedly kills a server under write load while it compacts, merges segments and saves index and Raft snapshots.
 * After each restart on the same data directory, no acknowledged write may be lost or duplicated, revisions must be
 * contiguous, and a watch from the oldest retained revision must replay the exact history.
 */
@OnEveryServer(ClusterSize.ONE)
class KillTest {
    private static final int ROUNDS =
            Integer.getInteger("nightjar.rounds", Boolean.getBoolean("nightjar.fullSize") ? 6 : 4);
    /** On a slow machine more kills land before the background work starts, so extra rounds may be needed. */
    private static final int MAX_ROUNDS = ROUNDS + 100;
    /** Enough to confirm that etcd passes the test too. */
    private static final int ETCD_ROUNDS = 10;

    private static final int WRITERS = 6;
    /** {@code nightjar store verify} is as slow as a restart, so it runs only once in this many rounds. */
    private static final int ROUNDS_PER_FILE_CHECK = 10;
    /** Upper bound on the acknowledged writes between two actions; a few hundred milliseconds of load. */
    private static final int MAX_WRITES = 60;
    /** Frequent snapshots and small segments, so that every round creates some. */
    private static final String FREQUENT_SNAPSHOTS = "--snapshot-count=25";

    private static final String SMALL_SEGMENTS = "-Dnightjar.test.segment-bytes=65536";
    /** Log messages and their minimum counts over all rounds, as evidence that the kills overlapped background work. */
    private static final Map<String, Integer> MIN_LOG_COUNTS = Map.of(
            "saved index snapshot",
            ROUNDS / 4,
            "saved snapshot",
            ROUNDS / 4,
            "finished scheduled compaction",
            Math.min(ROUNDS - 1, 5));

    /** More log lines than a server prints before it is ready. */
    private static final int MAX_STARTUP_LINES = 25;

    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(ApiClient.TIMEOUT_SECONDS);

    @RegisterExtension
    final FreshServer fresh;

    private final long seed = Seeds.seed();
    private final RandomGenerator random = Seeds.generator(seed, -1);
    private final History history = new History();
    private final WriteLedger ledger = new WriteLedger();
    /** The oldest revision that the store must retain. The first write to an empty store has revision 2. */
    private long oldestRevision = 2;
    /** The hash read just before the most recent kill. */
    private HashKVResponse hashBeforeKill = HashKVResponse.getDefaultInstance();

    private Map<ByteString, KeyValue> kvsBeforeKill = Map.of();

    KillTest(ServerKind kind) {
        fresh = new FreshServer(kind, FREQUENT_SNAPSHOTS, SMALL_SEGMENTS);
    }

    @Test
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    @Tag("heavy")
    void no_acknowledged_write_is_lost() {
        try {
            int rounds = fresh.kind().isNightjar() ? ROUNDS : ETCD_ROUNDS;
            for (int round = 0; round < rounds || (round < MAX_ROUNDS && !hasEnoughBackgroundWork()); round++) {
                writeAndKill(round);
                if (round % ROUNDS_PER_FILE_CHECK == 0 && fresh.kind().isNightjar()) {
                    checkFiles();
                }
                restart();
                verify();
            }
            assertThat(ledger.acknowledgedCount()).as("acknowledged writes").isGreaterThan(rounds * 5L);
            assertThat(hasEnoughBackgroundWork())
                    .as("minimum log message counts %s", MIN_LOG_COUNTS)
                    .isTrue();
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError(Seeds.replayCommand(KillTest.class, seed), e);
        }
    }

    private void writeAndKill(int round) {
        try (WriteWorkload _ = new WriteWorkload(fresh.server().endpoint(), ledger, WRITERS, seed, round)) {
            ledger.awaitAcknowledgements(1 + random.nextInt(MAX_WRITES), RESPONSE_TIMEOUT);
            boolean killSoon = false;
            if (random.nextInt(2) == 0) {
                compact();
                killSoon = random.nextBoolean();
            }
            // Compaction, segment merge and index snapshot run in sequence and take a few milliseconds each.
            ledger.awaitAcknowledgements(random.nextInt(killSoon ? 10 : MAX_WRITES / 2), RESPONSE_TIMEOUT);
            captureState();
            fresh.server().kill();
        }
    }

    /** Records the hash and all key-values at one revision, for comparison after the restart. */
    private void captureState() {
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            hashBeforeKill = hash(api, 0);
            kvsBeforeKill = readAll(api, hashBeforeKill.getHashRevision());
        }
    }

    private static HashKVResponse hash(ApiClient api, long revision) {
        HashKVRequest request = HashKVRequest.newBuilder().setRevision(revision).build();
        return api.maintenance().hashKV(request).toBuilder().clearHeader().build();
    }

    /** Verifies the files as the kill left them, before startup repairs them. */
    private void checkFiles() {
        Commands.Result result = NightjarProcess.run(
                RESPONSE_TIMEOUT,
                "store",
                "verify",
                "--data-dir=" + fresh.server().dataDirectory());
        assertThat(result.exitCode()).as(result.output() + result.errors()).isZero();
    }

    private boolean hasEnoughBackgroundWork() {
        if (fresh.kind().isEtcd()) {
            return true;
        }
        try (Stream<String> lines = Files.lines(fresh.server().logFile())) {
            List<String> all = lines.toList();
            return MIN_LOG_COUNTS.entrySet().stream()
                    .allMatch(expected -> all.stream()
                                    .filter(line -> line.contains(expected.getKey()))
                                    .count()
                            >= expected.getValue());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Compacts the history of earlier rounds. The kill sometimes interrupts this compaction. */
    private void compact() {
        long revision = history.revision() - random.nextInt(20);
        if (revision <= oldestRevision) {
            return;
        }
        oldestRevision = revision;
        history.recordCompaction(revision);
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            api.compact(revision);
        } catch (StatusRuntimeException e) {
            throw new AssertionError("compaction at " + revision + " was rejected", e);
        }
    }

    /** Restarts the server, sometimes killing it once more during startup. */
    private void restart() {
        if (random.nextInt(8) == 0) {
            fresh.server().launch();
            fresh.server().output().awaitLinesOr(ServerUnderTest.READY, random.nextInt(MAX_STARTUP_LINES));
            fresh.server().kill();
        }
        fresh.server().start();
    }

    private void verify() {
        try (ApiClient api = new ApiClient(fresh.server().endpoint());
                WatchCall call = WatchCall.open(api)) {
            long revision = api.revision();
            StreamLog log = replay(call, revision);
            Map<Long, List<Event>> observed = WatchLog.eventsByRevision(log.watches().stream());
            ledger.applyTo(history, revision, eventRevision -> observed.getOrDefault(eventRevision, List.of()));
            fresh.kind().watchChecks().assertNoViolations(List.of(log), history);
            assertThat(log.watches().getFirst().lastKnownRevision()).isEqualTo(revision);
            assertThat(readAll(api, 0)).isEqualTo(Map.copyOf(history.live()));
            long hashRevision = hashBeforeKill.getHashRevision();
            assertThat(hash(api, hashRevision))
                    .as("hash at the revision read before the kill")
                    .isEqualTo(hashBeforeKill);
            assertThat(readAll(api, hashRevision))
                    .as("key-values at revision %d, read before the kill", hashRevision)
                    .isEqualTo(kvsBeforeKill);
        }
    }

    private StreamLog replay(WatchCall call, long revision) {
        WatchCreateRequest.Builder watch =
                WatchCall.allKeys().setStartRevision(oldestRevision).setPrevKv(true);
        StreamLog log = new StreamLog();
        log.onCreateRequest(watch.build());
        call.create(watch);
        log.accept(call.next());
        WatchLog watchLog = log.watches().getFirst();
        while (!watchLog.isCanceled() && watchLog.lastKnownRevision() < revision) {
            log.accept(call.poll(RESPONSE_TIMEOUT)
                    .orElseThrow(() -> new AssertionError("watch from revision %d is stuck at %d; the store is at %d"
                            .formatted(oldestRevision, watchLog.lastKnownRevision(), revision))));
        }
        return log;
    }

    private static Map<ByteString, KeyValue> readAll(ApiClient api, long revision) {
        Map<ByteString, KeyValue> live = new HashMap<>();
        RangeRequest all = RangeRequest.newBuilder()
                .setKey(ApiClient.ZERO)
                .setRangeEnd(ApiClient.ZERO)
                .setRevision(revision)
                .build();
        api.kv().range(all).getKvsList().forEach(kv -> live.put(kv.getKey(), kv));
        return live;
    }
}
