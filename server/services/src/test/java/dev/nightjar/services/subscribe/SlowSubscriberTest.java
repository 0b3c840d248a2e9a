/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import static dev.nightjar.services.subscribe.TestMember.prefixes;
import static dev.nightjar.services.subscribe.TestSubscription.describe;
import static dev.nightjar.services.subscribe.TestSubscription.entries;
import static dev.nightjar.services.subscribe.TestSubscription.events;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.replication.admission.RetentionLimiter;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.wire.inprocess.InProcessResponses;
import dev.nightjar.wire.memory.CallAccount;
import dev.nightjar.wire.testing.Polling;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Subscribers that read more slowly than the store is written and compacted. */
@Timeout(300)
@Tag("full")
final class SlowSubscriberTest {
    /** Never gives up a pin during a test. */
    private static final MinReadRate PATIENT = new MinReadRate(TimeUnit.HOURS.toNanos(1), 1);

    /** Gives up a pin as soon as it delays a compaction for a blocked client. */
    private static final MinReadRate STRICT = new MinReadRate(TimeUnit.MILLISECONDS.toNanos(10), Long.MAX_VALUE);

    /** More than the watch engine retains history for. */
    private static final int COMPACTIONS = 20;

    @TempDir
    Path directory;

    @Test
    void a_reader_that_compactions_overtake_completes_its_snapshot_and_catches_up() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT)) {
            long snapshotRevision = member.fill("a", 2000, 1000);
            TestSubscription subscription = member.subscribe(prefixes("a").setPrevKv(true));
            assertThat(describe(subscription.next())).isEqualTo("reset INITIAL");
            long revision = overwriteAndCompact(member, false);
            member.defragment();

            List<SubscribeResponse> snapshot = subscription.readUntil(response -> !response.hasSnapshot());
            List<SubscribeResponse> changes = subscription.readTo(revision);

            assertThat(describe(snapshot.getLast())).isEqualTo("synced @" + snapshotRevision);
            assertThat(entries(snapshot)).hasSize(2000).allMatch(kv -> kv.getVersion() == 1);
            assertThat(events(changes)).hasSize(COMPACTIONS * 100).allMatch(Event::hasPrevKv);
            // Completes only once the pin is released.
            member.compact(member.put("other", "1"), true);
        }
    }

    @Test
    void a_reader_that_stalls_in_its_snapshot_releases_its_pin_and_is_reset() throws Exception {
        try (TestMember member = new TestMember(directory, STRICT)) {
            member.fill("a", 2000, 1000);
            TestSubscription subscription = member.subscribe(prefixes("a"));
            subscription.next();
            long revision = member.deletePrefix("a");

            member.compact(revision, true);

            assertThat(member.node.state.store.pinnedRevisions()).isZero();
            assertThat(describe(subscription.readTo(revision)))
                    .hasSizeLessThanOrEqualTo(3)
                    .endsWith("reset COMPACTED", "synced @" + revision);
        }
    }

    @Test
    void a_reader_that_waits_for_its_reset_keeps_the_memory_of_its_watcher() throws Exception {
        try (TestMember member = new TestMember(directory, STRICT)) {
            member.fill("a", 2000, 1000);
            TestSubscription subscription = member.subscribe(prefixes("a"));
            subscription.next();
            member.exhaustLongLivedMemory();
            long revision = member.deletePrefix("a");
            member.compact(revision, true);

            TestSubscription rejected = member.subscribe(prefixes("b"));

            assertThat(rejected.responses.take(TestSubscription.TIMEOUT_NANOS)).isNull();
            assertThat(rejected.end().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
            assertThat(describe(subscription.readTo(revision))).endsWith("reset COMPACTED", "synced @" + revision);

            subscription.responses.cancel();
            member.put("b", "1"); // the event loop handles the cancellation first
            assertThat(member.subscribe(prefixes("b")).next().hasReset()).isTrue();
        }
    }

    @Test
    void a_reader_that_stalls_after_its_snapshot_releases_its_pin() throws Exception {
        try (TestMember member = new TestMember(directory, STRICT)) {
            member.fill("a", 2000, 1000);
            TestSubscription subscription = member.subscribe(prefixes("a"));
            subscription.next();
            long revision = member.fill("a", 2000, 1000);
            subscription.synced();

            member.compact(revision, true);

            assertThat(member.node.state.store.pinnedRevisions()).isZero();
        }
    }

    @Test
    void a_reader_whose_pin_would_fill_the_quota_is_reset_and_writes_continue() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT, 8 << 20)) {
            member.fill("a", 2000, 1000);
            TestSubscription subscription = member.subscribe(prefixes("a"));
            subscription.next();

            for (int i = 0; i < 30; i++) {
                member.compact(member.fill("b", 1, 500_000), false);
            }

            assertThat(describe(subscription
                            .readUntil(response -> !response.hasSnapshot())
                            .getLast()))
                    .isEqualTo("reset COMPACTED");
        }
    }

    @Test
    void a_reader_that_pins_deleted_keys_gives_way_to_a_write() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT, 8 << 20)) {
            member.fill("a", 70, 100_000);
            TestSubscription subscription = member.subscribe(prefixes("a"));
            subscription.next();
            member.compact(member.deletePrefix("a"), false);

            member.fill("b", 70, 100_000);

            assertThat(describe(subscription
                            .readUntil(response -> !response.hasSnapshot())
                            .getLast()))
                    .isEqualTo("reset COMPACTED");
        }
    }

    @Test
    void a_watch_response_outlasts_the_defragmentation_of_most_of_the_quota() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT, 32 << 20)) {
            InProcessResponses watch = holdDeletedFiles(member);
            CompletableFuture<Boolean> limitEnforced = new CompletableFuture<>();
            var _ = member.node.state.retentionLimiter.register(
                    Runnable::run,
                    () -> new RetentionLimiter.Client("test", "", "a resumable reader of the same files"),
                    () -> new Retention(0, member.node.state.store.deletedBytes()),
                    () -> limitEnforced.complete(true));
            Polling.await().until(() -> limitEnforced.isDone() || member.node.state.store.deletedBytes() == 0);

            WatchResponse fragment;
            do {
                byte[] message = watch.take(TestSubscription.TIMEOUT_NANOS);
                assertThat(message).as("status %s", watch.status()).isNotNull();
                fragment = WatchResponse.parseFrom(message);
                assertThat(fragment.getEventsList()).isNotEmpty().allMatch(event -> event.hasPrevKv());
            } while (fragment.getFragment());
            Polling.await().until(() -> member.node.state.store.deletedBytes() == 0);
        }
    }

    @Test
    void watchers_that_hold_more_deleted_files_than_a_full_store_are_told_to_reconnect() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT, 32 << 20)) {
            List<InProcessResponses> watches = List.of(holdDeletedFiles(member), holdDeletedFiles(member));

            Polling.await().until(() -> member.node.state.store.deletedBytes() < 32 << 20);
            InProcessResponses watch = watches.getFirst();
            Polling.await().until(() -> watch.poll() == null && watch.status() != null);
            assertThat(String.valueOf(watch.status())).contains("UNAVAILABLE", "read too slowly");
        }
    }

    /** Returns a watch in the middle of a response, whose 24 MB of previous values are stored only in deleted files. */
    private static InProcessResponses holdDeletedFiles(TestMember member) throws Exception {
        member.fill("a", 240, 100_000);
        WatchRequest.Builder request = WatchRequest.newBuilder();
        request.getCreateRequestBuilder()
                .setKey(TestMember.bytes("a"))
                .setRangeEnd(TestMember.prefixEnd("a"))
                .setPrevKv(true)
                .setFragment(true)
                .setStartRevision(member.deletePrefix("a"));
        InProcessResponses watch = member.start(WatchGrpc.getWatchMethod(), request);
        assertThat(watch.take(TestSubscription.TIMEOUT_NANOS)).as("created").isNotNull();
        assertThat(watch.take(TestSubscription.TIMEOUT_NANOS))
                .as("the first fragment")
                .isNotNull();

        member.compact(member.put("b", "1"), true);
        member.defragment();
        return watch;
    }

    @Test
    void canceling_a_call_releases_its_pin() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT)) {
            member.fill("a", 2000, 1000);
            TestSubscription subscription = member.subscribe(prefixes("a"));
            subscription.next();
            assertThat(member.node.state.store.pinnedRevisions()).isOne();

            subscription.responses.cancel();

            member.compact(member.put("a", "1"), true);
        }
    }

    @Test
    void only_large_entries_wait_while_stalled_readers_hold_the_memory() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT)) {
            member.fill("a", 100, 1000);
            long revision = member.put("b", "v".repeat(100_000));
            Runnable release = member.exhaustMemory();

            TestSubscription large = member.subscribe(prefixes("b"));
            assertThat(large.next().hasReset()).isTrue();
            List<SubscribeResponse> small = member.subscribe(prefixes("a")).readTo(revision);

            assertThat(entries(small)).hasSize(100);
            assertThat(small)
                    .allMatch(response -> response.getSnapshot().getSerializedSize() <= CallAccount.MIN_CHUNK_BYTES);
            assertThat(large.responses.poll()).isNull();

            release.run();
            assertThat(entries(large.readTo(revision))).hasSize(1);
        }
    }

    @Test
    void a_reader_whose_changes_are_evicted_is_reset_and_then_follows_again() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT, 8 << 20)) {
            TestSubscription subscription =
                    member.subscribe(prefixes("a").setPrevKv(true)).synced();
            subscription.responses.setPaused(true);
            long revision = 0;
            for (int i = 0; i < 40; i++) { // five times the quota, and more than the in-memory history holds
                revision = member.put("a", "v".repeat(1 << 20));
                member.compact(revision, true);
                member.defragment();
            }
            Polling.await().until(() -> member.node.replication.reads.store().deletedBytes() <= 8 << 20);
            subscription.responses.setPaused(false);

            assertThat(describe(subscription.next())).isEqualTo("reset COMPACTED");
            assertThat(entries(subscription.readTo(revision))).hasSize(1);
            member.put("a1", "1");
            assertThat(describe(subscription.next())).isEqualTo("changes a1=1 @" + (revision + 1));
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void a_previous_value_that_was_lost_causes_a_reset(boolean delete) throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT)) {
            member.put("garbage", "v".repeat(500_000));
            member.deletePrefix("garbage");
            long first = member.put("a", "v".repeat(100_000));
            TestSubscription withPrevKv =
                    member.subscribe(prefixes("a").setPrevKv(true)).synced();
            TestSubscription plain = member.subscribe(prefixes("a")).synced();
            withPrevKv.responses.setPaused(true);
            plain.responses.setPaused(true);
            long revision = delete ? member.deletePrefix("a") : member.put("a", "2");
            member.compact(first, true);
            member.defragment(); // moves the previous value, so that only the index finds it
            // Until the history from before that compaction is released, it has the value at its old address.
            Polling.await().until(() -> member.node.state.store.deletedBytes() == 0);
            member.compact(revision, true);
            member.defragment();

            withPrevKv.responses.setPaused(false);
            plain.responses.setPaused(false);

            assertThat(describe(withPrevKv.next())).isEqualTo("reset COMPACTED");
            assertThat(describe(plain.next())).isEqualTo(delete ? "changes -a @5" : "changes a=2 @5");
        }
    }

    @Test
    void bookmarks_do_not_queue_up_for_a_stalled_reader() throws Exception {
        try (TestMember member = new TestMember(directory, PATIENT)) {
            TestSubscription stalled =
                    member.subscribe(prefixes("a").setBookmarkIntervalMs(10)).synced();
            TestSubscription reading =
                    member.subscribe(prefixes("b").setBookmarkIntervalMs(10)).synced();
            for (int i = 0; i < 10; i++) {
                reading.next();
            }

            stalled.responses.setPaused(true);

            assertThat(Stream.generate(stalled.responses::poll)
                            .takeWhile(Objects::nonNull)
                            .count())
                    .isLessThanOrEqualTo(2);
        }
    }

    /** Returns the last revision, which is also the compacted one. */
    private static long overwriteAndCompact(TestMember member, boolean physical) throws Exception {
        long revision = 0;
        for (int i = 1; i <= COMPACTIONS; i++) {
            revision = member.fill("a", 100, 1000);
            member.compact(revision, physical && i == COMPACTIONS);
        }
        return revision;
    }
}
