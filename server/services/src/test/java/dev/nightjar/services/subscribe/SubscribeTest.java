/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import static dev.nightjar.services.subscribe.TestMember.MAX_REQUEST_BYTES;
import static dev.nightjar.services.subscribe.TestMember.bytes;
import static dev.nightjar.services.subscribe.TestMember.prefixes;
import static dev.nightjar.services.subscribe.TestSubscription.TIMEOUT_NANOS;
import static dev.nightjar.services.subscribe.TestSubscription.describe;
import static dev.nightjar.services.subscribe.TestSubscription.entries;
import static dev.nightjar.services.subscribe.TestSubscription.events;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest.AlarmAction;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyRange;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.services.ChunkedResponse.MinReadRate;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.wire.inprocess.InProcessResponses;
import io.grpc.Status;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The responses that a subscriber receives while it keeps up. */
@Timeout(300)
final class SubscribeTest {
    private static final int MIB = 1 << 20;

    private TestMember member;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        member = new TestMember(directory, MinReadRate.DEFAULT);
    }

    @AfterEach
    void stop() {
        member.close();
    }

    @Test
    void overlapping_ranges_deliver_each_key_once_and_each_transaction_whole() throws Exception {
        member.put("1", List.of("c", "ab", "b", "a"));
        SubscribeRequest.Builder request = prefixes("ab", "a");
        request.addRangesBuilder().setKey(bytes("c"));
        TestSubscription subscription = member.subscribe(request);

        List<SubscribeResponse> snapshot = subscription.readTo(2);
        member.put("2", List.of("c", "cc", "ab"));

        assertThat(describe(snapshot)).containsExactly("reset INITIAL", "snapshot a=1 ab=1 c=1", "synced @2");
        assertThat(snapshot)
                .extracting(response -> response.getResumeToken().isEmpty())
                .containsExactly(true, true, false);
        assertThat(describe(subscription.next())).isEqualTo("changes c=2 ab=2 @3");
        assertThat(member.node.state.store.pinnedRevisions()).isZero();
    }

    @Test
    void patterns_select_the_snapshot_and_the_changes_beside_ranges() throws Exception {
        List<String> keys = List.of("a", "n/1/a", "n/1/b", "n/1/x/a", "n/2/a", "n/2/b", "z/a");
        member.put("1", keys);
        TestSubscription subscription =
                member.subscribe(prefixes("n/2").addRanges(pattern("n/*/a")).addRanges(pattern("z/**")));

        assertThat(describe(subscription.readTo(2)))
                .containsExactly("reset INITIAL", "snapshot n/1/a=1 n/2/a=1 n/2/b=1 z/a=1", "synced @2");
        member.put("n/1/b", "2");
        member.put("3", keys.reversed());
        assertThat(describe(subscription.next())).isEqualTo("changes z/a=3 n/2/b=3 n/2/a=3 n/1/a=3 @4");
    }

    @Test
    void a_token_is_bound_to_its_patterns_but_not_to_their_order_or_spelling() throws Exception {
        String token = currentToken(prefixes().addRanges(pattern("a/*")).addRanges(pattern("b/*")));
        SubscribeRequest.Builder resumed = prefixes().setResumeToken(token).addRanges(pattern("\\x62/*"));

        assertThat(describe(member.subscribe(resumed).next())).isEqualTo("reset DIVERGED");
        assertThat(describe(member.subscribe(resumed.addRanges(pattern("a/*"))).next()))
                .isEqualTo("bookmark @1");
    }

    @Test
    void a_sparse_snapshot_takes_several_reads_and_matches_keys_of_any_length() throws Exception {
        String name = "k".repeat(100_000);
        List<String> keys =
                Stream.of("a", "b", "c").map(folder -> folder + "/" + name).toList();
        for (String key : keys) {
            member.put("", List.of(key + "1", key + "2"));
        }
        member.fill("b/", 2000, 1);

        for (String pattern : List.of("**/k*2", "**/" + "*k".repeat(14) + "*2")) {
            assertThat(entries(member.subscribe(prefixes().addRanges(pattern(pattern)))
                            .readUntil(SubscribeResponse::hasSynced)))
                    .extracting(kv -> kv.getKey().toStringUtf8())
                    .isEqualTo(keys.stream().map(key -> key + "2").toList());
        }
    }

    @Test
    void a_long_search_for_matches_sends_empty_chunks_instead_of_bookmarks() throws Exception {
        for (int i = 0; i < 20; i++) {
            member.put(i + "k".repeat(100_000), "");
        }
        SubscribeRequest.Builder request = prefixes().setBookmarkIntervalMs(10);
        for (int i = 0; i < 10; i++) {
            request.addRanges(pattern("*k".repeat(15) + "*z" + i));
        }

        assertThat(describe(member.subscribe(request).readUntil(SubscribeResponse::hasSynced)))
                .containsOnly("reset INITIAL", "snapshot", "synced @21");
    }

    @Test
    void idle_streams_keep_getting_bookmarks_while_others_with_their_interval_come_and_go() throws Exception {
        List<TestSubscription> subscriptions = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            subscriptions.add(member.subscribe(prefixes(i % 3 == 0 ? "a" : "b").setBookmarkIntervalMs(20))
                    .synced());
        }
        for (int round = 0; round < 3; round++) {
            for (int i = 0; i < 50; i++) {
                subscriptions.removeFirst().responses.cancel();
            }
            member.put("a", "1");
            member.put("c", "1");
            for (TestSubscription subscription : subscriptions) {
                assertThat(subscription.readTo(3 + 2 * round).getLast().getResumeRevision())
                        .isEqualTo(3 + 2 * round);
            }
        }
    }

    @Test
    void empty_ranges_have_no_snapshot_chunk() throws Exception {
        assertThat(describe(member.subscribe(prefixes("a", "c")).readTo(1)))
                .containsExactly("reset INITIAL", "synced @1");
    }

    @Test
    void a_resumed_stream_starts_with_a_bookmark_and_continues_after_it() throws Exception {
        member.put("a", "1");
        String token = currentToken(prefixes("a", "b"));
        member.put("a", "2");

        for (SubscribeRequest.Builder equivalent : List.of(
                prefixes("a", "b").setBookmarkIntervalMs(999_999),
                prefixes("b", "ab", "a"),
                prefixes().addRanges(range("a", "c")))) {
            assertThat(describe(
                            member.subscribe(equivalent.setResumeToken(token)).readTo(3)))
                    .containsExactly("bookmark @2", "changes a=2 @3");
        }
    }

    @Test
    void a_token_for_another_request_gets_a_diverged_reset() throws Exception {
        String token = currentToken(prefixes().addRanges(range("a", "bc")));
        for (SubscribeRequest.Builder request : List.of(
                prefixes().addRanges(range("a", "")),
                prefixes().addRanges(range("a", "\0")),
                prefixes().addRanges(range("ab", "c")),
                prefixes("x").addRanges(range("a", "bc")),
                prefixes().addRanges(range("a", "bc")).setKeysOnly(true),
                prefixes().addRanges(range("a", "bc")).setPrevKv(true),
                prefixes().addRanges(range("a", "bc")).setChangesAfter(1))) {
            assertThat(describe(member.subscribe(request.setResumeToken(token)).readTo(1)))
                    .containsExactly("reset DIVERGED", "synced @1");
        }
    }

    @Test
    void a_future_revision_and_another_epoch_get_a_diverged_reset() throws Exception {
        member.put("a", "1");
        ResumeToken valid = Objects.requireNonNull(ResumeToken.parse(currentToken(prefixes("a"))));
        for (ResumeToken token : List.of(
                new ResumeToken(valid.epoch(), 3, valid.fingerprint()),
                new ResumeToken(valid.epoch(), Long.MAX_VALUE, valid.fingerprint()),
                new ResumeToken(~valid.epoch(), 2, valid.fingerprint()))) {
            assertThat(describe(member.subscribe(prefixes("a").setResumeToken(token.encode()))
                            .readTo(2)))
                    .containsExactly("reset DIVERGED", "snapshot a=1", "synced @2");
        }
    }

    @Test
    void a_damaged_token_is_an_invalid_argument() throws Exception {
        String token = currentToken(prefixes("a"));
        for (int i = 0; i < token.length(); i++) {
            for (String damage : List.of("", "=", "é", token.charAt(i) == 'B' ? "C" : "B")) {
                String damaged = token.substring(0, i) + damage + token.substring(i + 1);
                assertInvalid(member.subscribe(prefixes("a").setResumeToken(damaged)), "resume_token");
            }
        }
    }

    @Test
    void disarming_the_corrupt_alarm_ends_streams_and_invalidates_tokens() throws Exception {
        String token = currentToken(prefixes("a"));
        TestSubscription open = member.subscribe(prefixes("a")).synced();
        for (AlarmAction action : List.of(AlarmAction.ACTIVATE, AlarmAction.DEACTIVATE)) {
            AlarmRequest request = AlarmRequest.newBuilder()
                    .setAction(action)
                    .setAlarm(AlarmType.CORRUPT)
                    .build();
            CompletableFuture<Result> applied = new CompletableFuture<>();
            member.node.replication.writes.submit(CommandType.ALARM, request.toByteArray(), applied::complete);
            assertThat(applied.join()).isInstanceOf(Result.Alarms.class);
        }
        member.put("a", "1");

        assertThat(open.end().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(describe(
                        member.subscribe(prefixes("a").setResumeToken(token)).next()))
                .isEqualTo("reset DIVERGED");
    }

    @Test
    void a_feed_of_changes_has_empty_snapshots_and_resumes_by_token() throws Exception {
        member.put("a", "1");
        member.put("a", "2");
        List<SubscribeResponse> feed =
                member.subscribe(prefixes("a").setChangesAfter(2)).readTo(3);
        assertThat(describe(feed)).containsExactly("reset INITIAL", "synced @2", "changes a=2 @3");
        member.compact(3, true);

        String token = feed.getLast().getResumeToken();
        assertThat(describe(member.subscribe(prefixes("a").setChangesAfter(2).setResumeToken(token))
                        .next()))
                .isEqualTo("bookmark @3");
        assertThat(describe(member.subscribe(prefixes("a").setChangesAfter(2)).readTo(3)))
                .containsExactly("reset COMPACTED", "synced @3");
        assertThat(describe(member.subscribe(prefixes("a").setChangesAfter(4)).readTo(3)))
                .containsExactly("reset DIVERGED", "synced @3");
    }

    @Test
    void a_stream_resumes_after_the_compacted_revision_and_resets_below_it() throws Exception {
        member.put("1", List.of("a", "ab"));
        String below = currentToken(prefixes("a"));
        long compacted = member.deletePrefix("ab");
        String at = currentToken(prefixes("a").setPrevKv(true));
        member.deletePrefix("a");
        member.compact(compacted, true);

        assertThat(describe(member.subscribe(prefixes("a").setPrevKv(true).setResumeToken(at))
                        .readTo(4)))
                .containsExactly("bookmark @3", "changes -a(a=1) @4");
        assertThat(describe(
                        member.subscribe(prefixes("a").setResumeToken(below)).readTo(4)))
                .containsExactly("reset COMPACTED", "synced @4");
    }

    private String currentToken(SubscribeRequest.Builder request) throws Exception {
        return member.subscribe(request).readTo(1).getLast().getResumeToken();
    }

    @Test
    void subscribers_and_watchers_of_one_range_each_get_their_own_format() throws Exception {
        member.put("a", "1");
        Map<TestSubscription, String> expected = new LinkedHashMap<>();
        List<InProcessResponses> watches = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            expected.put(member.subscribe(prefixes("a")).synced(), "changes a=2 @3");
            expected.put(member.subscribe(prefixes("a").setKeysOnly(true)).synced(), "changes a= @3");
            expected.put(member.subscribe(prefixes("a").setPrevKv(true)).synced(), "changes a=2(a=1) @3");
            expected.put(
                    member.subscribe(prefixes("a").setPrevKv(true).setKeysOnly(true))
                            .synced(),
                    "changes a=(a=) @3");
            watches.add(member.start(
                    WatchGrpc.getWatchMethod(),
                    WatchRequest.newBuilder()
                            .setCreateRequest(WatchCreateRequest.newBuilder()
                                    .setKey(bytes("a"))
                                    .setRangeEnd(bytes("b")))));
            assertThat(watches.getLast().take(TIMEOUT_NANOS)).isNotNull();
        }

        member.put("a", "2");

        for (Map.Entry<TestSubscription, String> entry : expected.entrySet()) {
            assertThat(describe(entry.getKey().next())).isEqualTo(entry.getValue());
        }
        for (InProcessResponses watch : watches) {
            assertThat(WatchResponse.parseFrom(watch.take(TIMEOUT_NANOS)).getEventsList())
                    .extracting(event -> event.getKv().getValue())
                    .containsExactly(bytes("2"));
        }
        assertThat(describe(member.subscribe(prefixes("a").setKeysOnly(true)).readTo(3)))
                .contains("snapshot a=");
    }

    @Test
    void a_large_snapshot_is_sorted_and_bounded_except_for_a_single_large_entry() throws Exception {
        member.fill("a", 3000, 1000);
        member.put("a2", "v".repeat(3 * MIB / 2));
        long revision = member.fill("c", 3000, 10);

        List<SubscribeResponse> responses = member.subscribe(prefixes("c", "a")).readTo(revision);

        assertThat(entries(responses))
                .extracting(kv -> kv.getKey().toStringUtf8())
                .hasSize(6001)
                .isSorted()
                .doesNotHaveDuplicates();
        assertThat(responses)
                .allMatch(response -> response.getSnapshot().getSerializedSize() <= MIB
                        || response.getSnapshot().getKvsCount() == 1);
    }

    @Test
    void only_a_transaction_that_exceeds_a_response_is_split() throws Exception {
        long start = member.fill("a", 6000, 1000);
        TestSubscription live = member.subscribe(prefixes("a").setPrevKv(true));
        String token = live.readTo(start).getLast().getResumeToken();
        member.fill("a", 2000, 1000);
        long large = member.deletePrefix("a");
        long end = member.fill("a", 2000, 1000);
        TestSubscription resumed =
                member.subscribe(prefixes("a").setPrevKv(true).setResumeToken(token));

        for (TestSubscription subscription : List.of(live, resumed)) {
            List<SubscribeResponse> responses = subscription.readTo(end);
            assertThat(events(responses)).hasSize(10_000);
            long resumeRevision = start;
            for (SubscribeResponse response : responses) {
                assertThat(response.getChanges().getSerializedSize()).isLessThanOrEqualTo(MIB);
                List<Long> revisions = events(List.of(response)).stream()
                        .map(event -> event.getKv().getModRevision())
                        .distinct()
                        .toList();
                for (long revision : revisions) {
                    assertThat(revision).isGreaterThan(resumeRevision);
                }
                if (response.getResumeRevision() == 0 || revisions.contains(large)) {
                    assertThat(revisions).containsExactly(large);
                }
                resumeRevision = Math.max(resumeRevision, response.getResumeRevision());
            }
        }
    }

    @Test
    void a_transaction_that_is_large_only_with_its_values_is_whole_for_keys_only() throws Exception {
        member.fill("a", 60, 100_000);
        TestSubscription subscription = member.subscribe(
                        prefixes("a").setPrevKv(true).setKeysOnly(true))
                .synced();

        long revision = member.deletePrefix("a");

        SubscribeResponse response = subscription.next();
        assertThat(response.getResumeRevision()).isEqualTo(revision);
        assertThat(response.getChanges().getEventsList()).hasSize(60).allMatch(Event::hasPrevKv);
    }

    @Test
    void bookmarks_follow_the_store_on_a_quiet_range() throws Exception {
        TestSubscription subscription =
                member.subscribe(prefixes("a").setBookmarkIntervalMs(10)).synced();

        long revision = member.put("other", "1");

        assertThat(subscription.readTo(revision)).allMatch(SubscribeResponse::hasBookmark);
    }

    @Test
    @Tag("full")
    void bookmarks_never_overtake_changes() throws Exception {
        TestSubscription subscription =
                member.subscribe(prefixes("a").setBookmarkIntervalMs(10)).synced();
        long position = 1;
        for (int i = 0; i < 5; i++) {
            for (SubscribeResponse response : subscription.readTo(member.fill("a", 30_000, 1))) {
                if (response.hasBookmark()) {
                    assertThat(response.getResumeRevision()).isEqualTo(position);
                }
                position = response.getResumeRevision();
            }
        }
    }

    @Test
    void a_compaction_sends_a_bookmark_that_can_be_resumed_after() throws Exception {
        TestSubscription subscription = member.subscribe(prefixes("a")).synced();
        member.put("other", "1");

        member.compact(member.put("other", "2"), false);

        assertThat(describe(subscription.next())).isEqualTo("bookmark @3");
    }

    @Test
    void the_progress_interval_of_watches_adds_no_bookmarks() throws Exception {
        TestSubscription hourly = member.subscribe(prefixes("a")).synced();

        member.put("other", "1");
        // Waits for several progress intervals.
        member.subscribe(prefixes("b").setBookmarkIntervalMs(500)).synced().next();
        member.put("a", "1");

        assertThat(describe(hourly.next())).isEqualTo("changes a=1 @3");
    }

    @Test
    @Tag("full")
    void a_burst_of_subscribers_succeeds_until_memory_is_full() throws Exception {
        member.put("a", "1");
        List<TestSubscription> subscriptions = Stream.generate(() -> member.subscribe(prefixes("a")))
                .limit(10_001)
                .toList();
        for (TestSubscription subscription : subscriptions) {
            assertThat(subscription.readTo(2)).hasSize(3);
        }

        member.exhaustLongLivedMemory();
        Status status = member.subscribe(prefixes("a")).end();

        assertThat(status.getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(status.getDescription()).contains("no memory for more streams");
        assertThat(member.node.state.store.pinnedRevisions()).isZero();
    }

    @Test
    void bad_input_is_an_invalid_argument_that_names_the_field() throws Exception {
        Map<SubscribeRequest.Builder, String> fields = new LinkedHashMap<>();
        fields.put(prefixes(), "ranges");
        fields.put(prefixes(Collections.nCopies(129, "a").toArray(String[]::new)), "ranges");
        fields.put(prefixes(Collections.nCopies(200_000, "a").toArray(String[]::new)), "ranges");
        fields.put(prefixes("a").addRanges(range("", "b")), "ranges[1].key");
        fields.put(prefixes("a", "b").addRanges(range("b", "b")), "ranges[2].range_end");
        fields.put(prefixes().addRanges(range("b", "a")), "ranges[0].range_end");
        fields.put(prefixes().addRanges(range("k".repeat(MAX_REQUEST_BYTES + 1), "")), "ranges[0].key");
        fields.put(prefixes().addRanges(range("a", "k".repeat(MAX_REQUEST_BYTES))), "ranges[0].range_end");
        fields.put(prefixes().addRanges(pattern("*").toBuilder().setKey(bytes("a"))), "ranges[0].pattern");
        fields.put(prefixes().addRanges(pattern("*")).addRanges(pattern("a**")), "ranges[1].pattern");
        fields.put(prefixes("a").setChangesAfter(-1), "changes_after");
        fields.put(prefixes("a").setResumeToken("1"), "resume_token");
        for (long millis : new long[] {-1, 9, 3_600_001, Long.MAX_VALUE}) {
            fields.put(prefixes("a").setBookmarkIntervalMs(millis), "bookmark_interval_ms");
        }

        for (Map.Entry<SubscribeRequest.Builder, String> entry : fields.entrySet()) {
            assertInvalid(member.subscribe(entry.getKey()), entry.getValue());
        }
        assertInvalid(member.subscribe(new byte[] {0x0a, 0x7f}, Map.of()), "request");
    }

    private static KeyRange pattern(String text) {
        return KeyRange.newBuilder().setPattern(bytes(text)).build();
    }

    private static KeyRange range(String key, String end) {
        return KeyRange.newBuilder().setKey(bytes(key)).setRangeEnd(bytes(end)).build();
    }

    private static void assertInvalid(TestSubscription subscription, String field) throws Exception {
        Status status = subscription.end();
        assertThat(status.getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(status.getDescription()).startsWith(field + ": ");
    }
}
