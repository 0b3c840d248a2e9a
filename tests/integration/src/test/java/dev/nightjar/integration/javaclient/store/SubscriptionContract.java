/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Author;
import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.SubscriptionMessage.Bookmark;
import dev.nightjar.SubscriptionMessage.Changes;
import dev.nightjar.SubscriptionMessage.Reset;
import dev.nightjar.SubscriptionMessage.SnapshotChunk;
import dev.nightjar.SubscriptionMessage.Synced;
import dev.nightjar.UnavailableException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
abstract class SubscriptionContract {
    final Backend server;
    final Store store;

    SubscriptionContract(Backend.Kind kind) {
        server = new Backend(kind);
        store = server.store();
    }

    @AfterEach
    void close() {
        server.close();
    }

    @Test
    void delivers_a_snapshot_and_then_each_change_of_overlapping_ranges_once() throws Exception {
        store.put("k/a", "1");
        KeyValue before = store.get("k/a").orElseThrow();
        Reader reader = subscribe(Subscription.of(KeyRange.prefix("k/"), KeyRange.of("k/a"), KeyRange.of("z"))
                .withPrevious());
        assertThat(reader.next()).isEqualTo(new Reset(Reset.Reason.INITIAL));
        assertThat(reader.next()).isEqualTo(new SnapshotChunk(List.of(before)));
        assertThat(((Synced) reader.next()).revision()).isEqualTo(2);

        store.txn(Op.when().then(Op.delete("k/a"), Op.put("other", "1"), Op.put("z", "1")));
        KeyValue tombstone = new KeyValue(before.key(), Bytes.EMPTY, 0, 3, 0, 0);
        List<Event> events = List.of(
                new Event(Event.Type.DELETE, tombstone, Optional.of(before)),
                new Event(Event.Type.PUT, store.get("z").orElseThrow(), Optional.empty()));
        SubscriptionMessage changes = reader.next();
        assertThat(changes).isEqualTo(new Changes(events, OptionalLong.of(3), changes.resumeToken()));
    }

    @Test
    void patterns_select_the_snapshot_and_the_changes_within_a_namespace() throws Exception {
        Store tenant = store.withNamespace("t*");
        Op[] puts = Stream.of("a", "b/a", "b/b", "c/*", "c/x", "d")
                .map(key -> Op.put(key, "1"))
                .toArray(Op[]::new);
        tenant.txn(Op.when().then(puts));
        store.put("t*", "the namespace itself");
        assertThat(snapshotKeys(subscribe(tenant, Subscription.pattern("*")))).containsExactly("a", "d");
        Subscription selected = Subscription.key("d").withPattern("**/a").withPattern("*/" + Subscription.quote("*"));
        Reader reader = subscribe(tenant, selected);

        assertThat(snapshotKeys(reader)).containsExactly("a", "b/a", "c/*", "d");
        store.put("tx/a", "1");
        tenant.put("b/b", "1");
        tenant.txn(Op.when().then(puts));
        assertThat(((Changes) reader.next()).events())
                .extracting(event -> event.key().toString())
                .containsExactly("a", "b/a", "c/*", "d");
    }

    @Test
    void snapshot_of_a_pattern_finds_the_matches_between_what_it_skips() throws Exception {
        List<String> expected = new ArrayList<>();
        for (int node = 0; node < 10; node++) {
            String folder = "nodes/" + node + "/pods/";
            store.txn(Op.when()
                    .then(IntStream.range(0, 10 * node + 1)
                            .mapToObj(pod -> Op.put(folder + pod, ""))
                            .toArray(Op[]::new)));
            if (node >= 3) {
                expected.add(folder + "25");
            }
        }
        assertThat(snapshotKeys(subscribe(Subscription.pattern("nodes/*/pods/25"))))
                .isEqualTo(expected);
        assertThat(snapshotKeys(subscribe(store.withNamespace("nodes/"), Subscription.pattern("*/pods/25"))))
                .map(key -> "nodes/" + key)
                .isEqualTo(expected);
    }

    @Test
    void cache_of_a_pattern_gets_past_writes_that_do_not_match() {
        store.put("s/a/config", "1");
        try (LocalCache cache = store.cache(Subscription.pattern("s/*/config"))) {
            store.put("s/b/config", "1");
            store.put("s/b/other", "1");
            assertThat(cache.awaitRevision(store.put("z", "1").revision())
                            .entries()
                            .keySet())
                    .containsExactly(Bytes.of("s/a/config"), Bytes.of("s/b/config"));
        }
    }

    private static List<String> snapshotKeys(Reader reader) throws InterruptedException {
        List<String> keys = new ArrayList<>();
        for (SubscriptionMessage message = reader.next(); !(message instanceof Synced); message = reader.next()) {
            if (message instanceof SnapshotChunk chunk) {
                chunk.entries().forEach(entry -> keys.add(entry.key().toString()));
            }
        }
        return keys;
    }

    @Test
    void events_have_the_time_and_the_author_if_requested_and_recorded() throws Exception {
        Subscription plain = fromNow(Subscription.key("a"));
        Instant before = Instant.now().truncatedTo(ChronoUnit.MILLIS);
        store.put("a", "1");
        Instant after = Instant.now();
        Event timed = firstEvent(plain.withTimes().withResumeToken(plain.resumeToken()));
        Event authored = firstEvent(plain.withAuthors().withResumeToken(plain.resumeToken()));

        assertThat(timed.author()).isEmpty();
        assertThat(authored.time()).isEmpty();
        if (server.lacksSubscribe()) {
            assertThat(timed.time()).isEmpty();
            assertThat(authored.author()).isEmpty();
            return;
        }
        assertThat(timed.time().orElseThrow()).isBetween(before, after);
        Author author = authored.author().orElseThrow();
        assertThat(author.kind()).isEqualTo(Author.Kind.ADDRESS);
        assertThat(author.name()).matches(server.isRemote() ? "127\\.0\\.0\\.1:\\d+" : "local");
    }

    @Test
    void modified_copies_keep_times_and_authors() {
        Subscription all =
                Subscription.key("a").withTimes().withAuthors().withKeysOnly().withPrevious();
        assertThat(all.withTimes()).isEqualTo(all);
        assertThat(all)
                .isEqualTo(
                        new Subscription(all.ranges(), List.of(), true, true, "", all.bookmarkInterval(), true, true));
    }

    /** Without progress responses, the client receives those too. */
    @Test
    void gets_past_a_backlog_of_changes_between_its_ranges() throws Exception {
        Reader reader = subscribe(Subscription.of(KeyRange.of("a"), KeyRange.of("c")));
        for (int i = 0; i < 20; i++) {
            store.put("b", "1");
        }
        long revision = store.put("c", "1").revision();

        SubscriptionMessage message;
        do {
            message = reader.next();
        } while (message.resumeRevision().orElse(0) < revision);
    }

    @Test
    void resumes_without_a_snapshot_and_omits_values() throws Exception {
        store.put("a", "1");
        Subscription resumed = fromNow(Subscription.key("a").withKeysOnly());
        store.put("a", "2");
        Reader reader = subscribe(resumed);
        assertThat(reader.next()).isEqualTo(new Bookmark(2, resumed.resumeToken()));
        assertThat(((Changes) reader.next()).events())
                .extracting(Event::entry)
                .containsExactly(new KeyValue(Bytes.of("a"), Bytes.EMPTY, 2, 3, 2, 0));
    }

    @Test
    void resets_if_the_token_is_compacted_or_for_other_keys() throws Exception {
        Subscription resumed = fromNow(Subscription.key("a").withPrevious());
        for (int i = 0; i < 4; i++) {
            store.put("a", "1");
        }
        store.compact(5);
        assertThat(subscribe(resumed).nextReset()).isEqualTo(Reset.Reason.COMPACTED);
        assertThat(subscribe(Subscription.key("a")
                                .withResumeToken(fromNow(Subscription.key("b")).resumeToken()))
                        .nextReset())
                .isEqualTo(Reset.Reason.DIVERGED);
    }

    @Test
    void idle_subscription_reports_writes_outside_its_ranges_in_bookmarks() throws Exception {
        Reader reader = new Reader();
        store.subscribe(fromNow(Subscription.key("a")).withBookmarkInterval(Duration.ofMillis(10)))
                .subscribe(reader);
        long expected = store.put("other", "1").revision();
        if (!server.reportsProgress()) {
            assertThat(List.of(reader.next(), reader.next(), reader.next()))
                    .allMatch(message -> ((Bookmark) message).revision() == 1);
            return;
        }
        long revision;
        do {
            revision = ((Bookmark) reader.next()).revision();
        } while (revision == 1);
        assertThat(revision).isEqualTo(expected);
    }

    @Test
    void rejection_and_server_close_are_signalled_without_demand() {
        assertThat(subscribe(Subscription.pattern("a**")).error.join())
                .isInstanceOf(InvalidRequestException.class)
                .hasMessageContaining("ranges[0].pattern: ** must be a whole segment");
        assertThat(subscribe(Subscription.key("")).error.join()).isInstanceOf(InvalidRequestException.class);
        assertThat(subscribe(Subscription.key("a").withResumeToken(server.lacksSubscribe() ? "etcd.1" : "1"))
                        .error
                        .join())
                .isInstanceOf(InvalidRequestException.class);
        Reader reader = subscribe(Subscription.key("a"));
        server.close();
        assertThat(reader.error.join()).isInstanceOf(UnavailableException.class);
    }

    @Test
    void options_outside_their_limits_are_rejected() {
        Subscription valid = Subscription.key("a");
        assertThatThrownBy(Subscription::of).hasMessageContaining("from 1 to 128 ranges");
        assertThatThrownBy(() -> Subscription.of(Collections.nCopies(129, KeyRange.all())))
                .hasMessageContaining("from 1 to 128 ranges");
        assertThatThrownBy(() -> valid.withBookmarkInterval(Duration.ZERO)).hasMessageContaining("bookmark interval");
        assertThatThrownBy(() -> valid.withBookmarkInterval(Duration.ofDays(1)))
                .hasMessageContaining("bookmark interval");
    }

    @Test
    void token_of_the_other_kind_of_server_gives_a_reset() throws Exception {
        Reader reader =
                subscribe(Subscription.key("a").withResumeToken(server.lacksSubscribe() ? "AQID" : "etcd.AQID"));
        assertThat(reader.next()).isEqualTo(new Reset(Reset.Reason.DIVERGED));
        assertThat(reader.next()).isInstanceOf(Synced.class);
    }

    private Event firstEvent(Subscription resumed) throws InterruptedException {
        Reader reader = subscribe(resumed);
        assertThat(reader.next()).isInstanceOf(Bookmark.class);
        return ((Changes) reader.next()).events().getFirst();
    }

    /** Adds the token of the current revision. */
    Subscription fromNow(Subscription subscription) throws InterruptedException {
        Reader reader = subscribe(subscription);
        String token;
        do {
            token = reader.next().resumeToken();
        } while (token.isEmpty());
        reader.subscription.join().cancel();
        return subscription.withResumeToken(token);
    }

    Reader subscribe(Subscription subscription) {
        return subscribe(store, subscription);
    }

    private static Reader subscribe(Store store, Subscription subscription) {
        Reader reader = new Reader();
        store.subscribe(subscription.withBookmarkInterval(Duration.ofHours(1))).subscribe(reader);
        return reader;
    }

    /** Requests one message at a time. */
    static final class Reader implements Flow.Subscriber<SubscriptionMessage> {
        final BlockingQueue<SubscriptionMessage> messages = new LinkedBlockingQueue<>();
        final CompletableFuture<Throwable> error = new CompletableFuture<>();
        private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();

        SubscriptionMessage next() throws InterruptedException {
            subscription.join().request(1);
            return messages.take();
        }

        Reset.Reason nextReset() throws InterruptedException {
            SubscriptionMessage first = next(); // etcd accepts a watcher before it reports a compaction
            return ((Reset) (first instanceof Bookmark ? next() : first)).reason();
        }

        @Override
        public void onSubscribe(Flow.Subscription started) {
            subscription.complete(started);
        }

        @Override
        public void onNext(SubscriptionMessage message) {
            messages.add(message);
        }

        @Override
        public void onError(Throwable failure) {
            error.complete(failure);
        }

        @Override
        public void onComplete() {
            error.completeExceptionally(new AssertionError("a subscription completed"));
        }
    }
}
