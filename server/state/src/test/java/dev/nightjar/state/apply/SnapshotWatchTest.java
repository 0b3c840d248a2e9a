/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.watch.WatchShard;
import dev.nightjar.watch.WatcherMemory;
import dev.nightjar.watch.model.WatchOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Applies random writes on a leader while a follower lags and installs snapshots. The follower's watchers must receive
 * every event once and in order, or one cancellation. Single-threaded; the seed determines the interleaving.
 */
class SnapshotWatchTest {
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 100);
    private static final int STEPS = 400;
    private static final List<String> KEYS = List.of("a", "b", "c");

    private final long seed = Long.getLong("nightjar.seed", 1);
    private int installs;
    private int cancels;
    private long eventsFromSnapshots;

    /** An event as watchers must receive it. */
    record Event(long revision, boolean delete, String key, String value, String previous) {
        static Event of(Change change, byte @Nullable [] previous) {
            KeyValue now = parse(change.keyValue());
            return new Event(
                    change.revision(),
                    change.isDelete(),
                    now.getKey().toStringUtf8(),
                    now.getValue().toStringUtf8(),
                    previous == null ? "" : text(parse(previous)));
        }

        private static String text(KeyValue before) {
            return before.getValue().toStringUtf8() + "@" + before.getModRevision();
        }

        private static KeyValue parse(byte[] encoded) {
            try {
                return KeyValue.parseFrom(encoded);
            } catch (InvalidProtocolBufferException e) {
                throw new AssertionError(e);
            }
        }

        Event withoutPrevious() {
            return new Event(revision, delete, key, value, "");
        }
    }

    @Test
    @Tag("full")
    void watchers_see_each_event_once_across_snapshot_installs() {
        for (int round = 0; round < ROUNDS; round++) {
            long roundSeed = seed + round;
            FaultyFileSystem disk = new FaultyFileSystem();
            try (TestStateMachine leader = new TestStateMachine(disk, Path.of("/leader"));
                    TestStateMachine follower = new TestStateMachine(disk, Path.of("/follower"))) {
                new Round(new Random(roundSeed), leader, follower).run();
            } catch (IOException | RuntimeException | AssertionError e) {
                throw new AssertionError("replay with -Dnightjar.rounds=1 -Dnightjar.seed=" + roundSeed, e);
            }
        }
        assertThat(installs).isGreaterThan(ROUNDS);
        assertThat(cancels).as("watchers canceled by compaction").isPositive();
        assertThat(eventsFromSnapshots).as("events delivered from snapshots").isGreaterThan(ROUNDS);
    }

    private final class Round {
        private final Random random;
        private final TestStateMachine leader;
        private final TestStateMachine follower;
        private final List<Consumer<TestStateMachine>> log = new ArrayList<>();
        private final List<Event> history = new ArrayList<>();
        private final List<VerifyingWatchClient> clients = new ArrayList<>();
        private final ManualWatchEnvironment environment = new ManualWatchEnvironment();
        private final WatchShard shard;

        Round(Random random, TestStateMachine leader, TestStateMachine follower) {
            this.random = random;
            this.leader = leader;
            this.follower = follower;
            this.shard = follower.watches.openShard(environment.environment(random));
        }

        void run() throws IOException {
            for (int i = 0; i < 3; i++) {
                VerifyingWatchClient client = new VerifyingWatchClient(history, follower.store);
                client.open(shard.openStream(client, WatcherMemory.UNMETERED));
                clients.add(client);
            }
            for (int i = 0; i < STEPS; i++) {
                step();
                clients.forEach(VerifyingWatchClient::assertNoFailure);
            }
            for (VerifyingWatchClient client : clients) {
                client.read(Integer.MAX_VALUE);
            }
            environment.runAll();
            for (VerifyingWatchClient client : clients) {
                client.assertComplete();
                cancels += client.cancels();
            }
            shard.close();
        }

        private void step() throws IOException {
            switch (random.nextInt(20)) {
                case 0, 1, 2, 3, 4, 5 -> write();
                case 6 -> {
                    if (random.nextInt(4) == 0) {
                        compact();
                    }
                }
                case 7, 8, 9 -> follow();
                case 10 -> {
                    if (random.nextInt(5) == 0 && follower.index() < leader.index()) {
                        install();
                    }
                }
                case 11 -> watch(clients.get(random.nextInt(clients.size())));
                case 12, 13 ->
                    clients.get(random.nextInt(clients.size()))
                            .read(random.nextBoolean() ? random.nextInt(4) : Integer.MAX_VALUE);
                case 14 -> environment.advanceClock(random.nextInt(3_000_000));
                default -> environment.run(random.nextInt(5));
            }
        }

        private void write() {
            String key = KEYS.get(random.nextInt(KEYS.size()));
            String value = "v" + log.size();
            boolean deletes = random.nextInt(4) == 0;
            propose(state -> {
                var _ = deletes
                        ? state.apply(
                                CommandType.DELETE_RANGE,
                                DeleteRangeRequest.newBuilder()
                                        .setKey(Requests.b(key))
                                        .build())
                        : state.apply(CommandType.PUT, Requests.put(key, value).build());
            });
        }

        private void compact() {
            long lowest = Math.max(leader.store.compactedRevision() + 1, 1);
            long newest = leader.store.publishedRevision();
            if (lowest <= newest) {
                long revision = lowest + random.nextInt((int) (newest - lowest) + 1);
                propose(state -> {
                    var _ = state.apply(
                            CommandType.COMPACTION,
                            CompactionRequest.newBuilder().setRevision(revision).build());
                });
            }
        }

        private void propose(Consumer<TestStateMachine> command) {
            long before = leader.store.publishedRevision();
            command.accept(leader);
            log.add(command);
            leader.store.changes().scan(before + 1, leader.store.publishedRevision(), change -> {
                history.add(Event.of(change, leader.store.changes().previous(change)));
                return true;
            });
        }

        private void follow() {
            for (int i = random.nextInt(3); i >= 0 && follower.index() < log.size(); i--) {
                log.get((int) follower.index()).accept(follower);
            }
        }

        private void install() throws IOException {
            if (random.nextBoolean()) {
                environment.runAll();
                clients.forEach(VerifyingWatchClient::markSynced);
            }
            long before = follower.store.publishedRevision();
            Path snapshot = Path.of("/snapshot" + installs++);
            follower.install(leader.save(snapshot));
            eventsFromSnapshots += follower.store.publishedRevision() - before;
        }

        private void watch(VerifyingWatchClient client) {
            long published = follower.store.publishedRevision();
            long start = switch (random.nextInt(4)) {
                case 0 -> 0;
                case 1 -> published + random.nextInt(6);
                default -> Math.max(1, published - random.nextInt(20));
            };
            String key = random.nextInt(3) == 0 ? "" : KEYS.get(random.nextInt(KEYS.size()));
            client.watch(key, start, new WatchOptions(random.nextBoolean(), false, false, random.nextBoolean(), false));
        }
    }
}
