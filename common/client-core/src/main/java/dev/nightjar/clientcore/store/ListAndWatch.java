/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.store;

import com.google.common.hash.Hashing;
import dev.nightjar.AuthException;
import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.Event;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.SubscriptionMessage.Bookmark;
import dev.nightjar.SubscriptionMessage.Changes;
import dev.nightjar.SubscriptionMessage.Reset;
import dev.nightjar.SubscriptionMessage.SnapshotChunk;
import dev.nightjar.SubscriptionMessage.Synced;
import dev.nightjar.Watch;
import dev.nightjar.WatchBatch;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.Selection;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A subscription built from etcd's Range and Watch RPCs.
 *
 * <p>A pattern is listed and watched as its literal prefix, and filtered here.
 *
 * <p>Each disjoint range has its own watcher, so that the user needs no permission for the keys between them. Events are
 * held until all watchers have reached their revision, which keeps transactions whole. A watcher that is ahead is not
 * read, and one that is behind is asked for its progress. If the server cannot report that, one watcher spans all ranges.
 */
final class ListAndWatch implements Source<SubscriptionMessage> {
    /** Nightjar's own tokens contain no dot. */
    static final String TOKEN_PREFIX = "etcd.";

    /** etcd ignores a progress request while a watcher catches up, so it is repeated at this interval. */
    private static final long PROGRESS_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** etcd 3.5.8 to 3.5.12 can ignore all further progress requests of an idle watcher. */
    private static final long MAX_HOLD_NANOS = TimeUnit.SECONDS.toNanos(15);

    private static final int TOKEN_HEADER_BYTES = 4 * Long.BYTES + Integer.BYTES;

    private final Rpc rpc;
    private final Messages messages;
    private final Subscription subscription;
    private final Selection selection;
    private final List<KeyRange> ranges;

    /** Identifies the namespace, the ranges and the options in a token. */
    private final long fingerprint;

    private final List<Input> inputs = new CopyOnWriteArrayList<>();
    private final Queue<KeyRange> unlisted = new ArrayDeque<>();
    private volatile Future<?> timer = CompletableFuture.completedFuture(null);
    private volatile Runnable listener = () -> {};
    private volatile boolean closed;

    /** Its revision is that of the snapshot, and then of the last message. */
    private HistoryMark mark = new HistoryMark(0, 0, Bytes.EMPTY, 0, 0);

    private @Nullable SubscriptionMessage first;
    private @Nullable Page page;
    private boolean listing;
    private long lastMessageNanos;
    private boolean wasHolding;
    private long heldSinceNanos;

    /** Whether the last bookmark is to be followed by a more recent one. */
    private boolean awaitingProgress;

    private ListAndWatch(Rpc rpc, Messages messages, Subscription subscription) {
        this.rpc = rpc;
        this.messages = messages;
        this.subscription = subscription;
        selection = new Selection(subscription);
        ranges = selection.scope();
        var identity = new Subscription(
                selection.ranges(),
                selection.patterns(),
                subscription.keysOnly(),
                subscription.previous(),
                "",
                Duration.ofHours(1),
                false,
                false);
        fingerprint = Hashing.sha256()
                .hashBytes(messages.subscribe(identity).toByteArray())
                .asLong();
    }

    /** Returns once the server has accepted all ranges. */
    static ListAndWatch open(Rpc rpc, Messages messages, Subscription subscription) {
        var source = new ListAndWatch(rpc, messages, subscription);
        try {
            source.first = source.start(subscription.resumeToken());
            return source;
        } catch (RuntimeException e) {
            source.close();
            throw e instanceof RpcException failure ? rpc.convert(failure) : e;
        }
    }

    private SubscriptionMessage start(String token) {
        HistoryMark resumed = parse(token);
        if (resumed != null) {
            watchFrom(resumed);
            if (Rpc.join(resumed.verify(rpc, messages))) {
                return new Bookmark(mark.revision(), token);
            }
        }
        return reset(token.isEmpty() ? Reset.Reason.INITIAL : Reset.Reason.DIVERGED);
    }

    private Reset reset(Reset.Reason reason) {
        RangeRequest read =
                messages.request(Op.range(KeyRange.of(ranges.get(0).key())).withCountOnly());
        byte[] response = rpc.call(Request.of(KVGrpc.getRangeMethod(), read, Request.Kind.IDEMPOTENT, true))
                .message();
        watchFrom(HistoryMark.of(Rpc.parse(RangeResponse.parser(), response).getHeader(), ranges.get(0)));
        unlisted.clear();
        unlisted.addAll(ranges);
        page = null;
        listing = true;
        return new Reset(reason);
    }

    private void watchFrom(HistoryMark start) {
        mark = start;
        if (!tryWatch(ranges)) {
            watchSpan();
        }
    }

    private void watchSpan() {
        try {
            boolean unused = tryWatch(
                    List.of(new KeyRange(ranges.get(0).key(), Selection.endOf(ranges.get(ranges.size() - 1)))));
        } catch (AuthException e) {
            throw new AuthException(e.getMessage()
                    + "; a subscription to several ranges also needs permission to read the keys between them,"
                    + " because etcd before 3.4.31 or 3.5.13 and grpc-proxy do not report the progress of a watch");
        }
    }

    /** Replaces the watchers. Returns false if they could not be merged. */
    private boolean tryWatch(List<KeyRange> watched) {
        inputs.forEach(input -> input.watcher.close());
        inputs.clear();
        for (KeyRange range : watched) {
            Watch watch = Watch.of(range).withStartRevision(mark.revision() + 1);
            var watcher = new WatchSource(rpc, messages, subscription.previous() ? watch.withPrevious() : watch, false);
            watcher.onChange(() -> listener.run());
            inputs.add(new Input(watcher));
            if (closed) {
                close();
            }
            if (watched.size() > 1 && !watcher.reportsProgress()) {
                return false;
            }
        }
        return true;
    }

    @Override
    public void onChange(Runnable newListener) {
        listener = newListener;
    }

    @Override
    public @Nullable SubscriptionMessage poll() {
        SubscriptionMessage message = first;
        first = null;
        try {
            if (message == null) {
                message = listing ? list() : merge();
            }
        } catch (CompactedException e) {
            message = reset(Reset.Reason.COMPACTED);
        } catch (InvalidRequestException e) {
            // After a restore, the revision of a listing is in the future and the watchers have ended.
            checkOpen();
            throw e;
        }
        if (message != null) {
            lastMessageNanos = rpc.scheduler().nanoTime();
        }
        return message;
    }

    private SubscriptionMessage list() {
        while (page != null || !unlisted.isEmpty()) {
            if (page != null) {
                page = page.next(selection);
            } else {
                Op.Range read = Op.range(unlisted.remove()).withRevision(mark.revision());
                page = Page.first(rpc, messages, subscription.keysOnly() ? read.withKeysOnly() : read);
            }
            List<KeyValue> entries = page == null
                    ? List.of()
                    : page.entries().stream()
                            .filter(entry -> selection.contains(entry.key()))
                            .toList();
            if (!entries.isEmpty() && !subscription.keysOnly()) {
                mark = mark.with(Collections.max(entries, Comparator.comparingLong(KeyValue::modRevision)));
            }
            if (!entries.isEmpty() || closed || (!subscription.patterns().isEmpty() && nanosUntilBookmark() <= 0)) {
                return new SnapshotChunk(entries);
            }
        }
        checkOpen(); // otherwise the pages may be from before and after a restore
        listing = false;
        return new Synced(mark.revision(), token());
    }

    private @Nullable SubscriptionMessage merge() {
        inputs.forEach(input -> input.fill(event -> selection.contains(event.key())));
        long revision = inputs.stream()
                .mapToLong(input -> input.watcher.revision())
                .min()
                .orElseThrow();
        List<Event> events = new ArrayList<>();
        for (Input input : inputs) {
            while (!input.events.isEmpty() && input.events.element().revision() <= revision) {
                events.add(input.events.remove());
            }
        }
        events.sort(Comparator.comparingLong(Event::revision));
        boolean advanced = revision > mark.revision();
        mark = mark.advance(revision, events);
        if (!events.isEmpty()) {
            wasHolding = false;
            if (subscription.keysOnly()) {
                events.replaceAll(event -> new Event(
                        event.type(),
                        withoutValue(event.entry()),
                        event.previous().map(ListAndWatch::withoutValue)));
            }
            return new Changes(events, OptionalLong.of(revision), token());
        }
        boolean holding = inputs.stream().anyMatch(input -> !input.events.isEmpty());
        if (!holding || advanced || !wasHolding) {
            heldSinceNanos = rpc.scheduler().nanoTime();
        } else if (rpc.scheduler().nanoTime() - heldSinceNanos > MAX_HOLD_NANOS) {
            watchSpan();
            listener.run();
        }
        wasHolding = holding;
        long remainingNanos = nanosUntilBookmark();
        boolean due = remainingNanos <= 0;
        if (holding || due) {
            inputs.forEach(Input::requestProgress);
        }
        if (due || (awaitingProgress && advanced && !holding)) {
            awaitingProgress = due;
            return new Bookmark(revision, token());
        }
        timer.cancel(false);
        timer = rpc.threads()
                .schedule(
                        () -> listener.run(),
                        holding ? Math.min(remainingNanos, PROGRESS_INTERVAL_NANOS) : remainingNanos);
        if (closed) {
            timer.cancel(false);
        }
        return null;
    }

    private long nanosUntilBookmark() {
        return subscription.bookmarkInterval().toNanos() - (rpc.scheduler().nanoTime() - lastMessageNanos);
    }

    private static KeyValue withoutValue(KeyValue entry) {
        return new KeyValue(
                entry.key(),
                Bytes.EMPTY,
                entry.createRevision(),
                entry.modRevision(),
                entry.version(),
                entry.leaseId());
    }

    private String token() {
        ByteBuffer token = ByteBuffer.allocate(TOKEN_HEADER_BYTES + mark.key().size())
                .putLong(fingerprint)
                .putLong(mark.clusterId())
                .putLong(mark.revision())
                .putLong(mark.keyRevision())
                .putInt(mark.hash())
                .put(mark.key().asByteBuffer());
        return TOKEN_PREFIX + Base64.getUrlEncoder().withoutPadding().encodeToString(token.array());
    }

    /** Returns null unless the token is from this class, and for the same ranges and options. */
    private @Nullable HistoryMark parse(String text) {
        if (!text.startsWith(TOKEN_PREFIX)) {
            return null;
        }
        try {
            ByteBuffer token = ByteBuffer.wrap(Base64.getUrlDecoder().decode(text.substring(TOKEN_PREFIX.length())));
            Bytes key = Bytes.of(token.duplicate().position(TOKEN_HEADER_BYTES));
            return token.getLong() == fingerprint
                    ? new HistoryMark(token.getLong(), token.getLong(), key, token.getLong(), token.getInt())
                    : null;
        } catch (IllegalArgumentException e) {
            throw new InvalidRequestException("malformed resume token: " + e.getMessage());
        }
    }

    @Override
    public void checkOpen() {
        inputs.forEach(input -> input.watcher.checkOpen());
    }

    @Override
    public void close() {
        closed = true;
        timer.cancel(false);
        inputs.forEach(input -> input.watcher.close());
    }

    /** A watcher, and what is left of its last batch. */
    private final class Input {
        private final WatchSource watcher;
        private final Queue<Event> events = new ArrayDeque<>();
        private long nextRequestNanos = rpc.scheduler().nanoTime();

        Input(WatchSource watcher) {
            this.watcher = watcher;
        }

        void fill(Predicate<Event> wanted) {
            while (events.isEmpty()) {
                long before = watcher.revision();
                WatchBatch batch = watcher.poll();
                if (batch == null) {
                    return;
                }
                batch.events().stream().filter(wanted).forEach(events::add);
                if (batch.revision() > before) {
                    nextRequestNanos = rpc.scheduler().nanoTime();
                }
            }
        }

        void requestProgress() {
            if (events.isEmpty() && rpc.scheduler().nanoTime() - nextRequestNanos >= 0) {
                nextRequestNanos = rpc.scheduler().nanoTime() + PROGRESS_INTERVAL_NANOS;
                watcher.requestProgress();
            }
        }
    }
}
