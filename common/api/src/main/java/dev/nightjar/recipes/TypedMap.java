/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Compare;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.WatchListener;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A shared map from strings to objects, whose entries are the keys {@code name/KEY}. Reads use a {@link LocalCache} and
 * send no request. Thread-safe.
 *
 * <p>A write returns once this map shows it, and other instances see it a moment later. Each write takes optional
 * <i>guards</i>, such as {@link Ownership#guard}, and throws {@link FencedException} if one does not hold. Otherwise it
 * fails like a write to the {@link Store}.
 *
 * <p>Values are decoded when they are read. One that cannot be decoded fails only the calls that need it, with a
 * {@link NightjarException} that names its key.
 *
 * <p><b>Suspended connection.</b> Reads return the last known contents, which may lack a write that was acknowledged
 * just before. The map has no session, so its entries outlive the process.
 *
 * <p><b>Lost access.</b> If the user may no longer read the keys, the map has {@linkplain #state failed}, and reads throw.
 *
 * @param <V> the type of the values
 */
public final class TypedMap<V> implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(TypedMap.class);

    private final Store store;
    private final String prefix;
    private final Codec<V> codec;
    private final CacheLoader loader;

    /**
     * A value with its version.
     *
     * @param <V> the type of the value
     * @param value the decoded value
     * @param revision the revision of its last change, for {@link TypedMap#compareAndSet}
     */
    public record Entry<V>(V value, long revision) {}

    /**
     * A change of one entry.
     *
     * @param <V> the type of the values
     */
    public interface Change<V> {
        /** Returns the key within the map. */
        String key();

        /** Decodes the new value; empty if the entry was removed. */
        Optional<V> value();

        /** Decodes the old value; empty if the entry was added. */
        Optional<V> previous();
    }

    private TypedMap(Store store, String prefix, Codec<V> codec) {
        this.store = store;
        this.prefix = prefix;
        this.codec = Objects.requireNonNull(codec, "codec");
        loader = CacheLoader.start(store, prefix);
    }

    /**
     * Loads a map into memory, in the background, and keeps it current until it is closed. Until it is loaded, reads wait,
     * and throw {@link UnavailableException} if the load makes no progress for the request timeout.
     *
     * @param name the prefix of the keys; a final slash is added if it is missing
     * @throws IllegalArgumentException if the name is empty
     */
    public static <V> TypedMap<V> open(Store store, String name, Codec<V> codec) {
        return new TypedMap<>(store, Values.prefix(name), codec);
    }

    /** Returns the value of a key. */
    public Optional<V> get(String key) {
        return loader.await().get(prefix + key).map(this::decode);
    }

    /** Returns the value of a key with its revision. */
    public Optional<Entry<V>> entry(String key) {
        return loader.await().get(prefix + key).map(stored -> new Entry<>(decode(stored), stored.modRevision()));
    }

    /** Returns a copy of all entries at one revision, in the order of the store's keys. */
    public Map<String, V> toMap() {
        Map<String, V> copy = new LinkedHashMap<>();
        loader.await().snapshot().entries().forEach((key, stored) -> copy.put(shorten(key), decode(stored)));
        return copy;
    }

    /** Returns the number of entries. */
    public int size() {
        return loader.await().snapshot().entries().size();
    }

    /** Returns whether the map still follows the store. */
    public LocalCache.State state() {
        return loader.state();
    }

    /**
     * Waits until the map shows every write that any client has completed before this call.
     *
     * @throws UnavailableException if the connection is suspended for the request timeout
     */
    public void sync() {
        long revision = store.range(Op.get(prefix).withCountOnly()).revision();
        var unused = loader.await().awaitRevision(revision);
    }

    /** Sets a key, whatever its current value is. */
    public void put(String key, V value, Compare... guards) {
        write(Op.when().then(putOp(key, value)), guards);
    }

    /** Sets a key unless it exists, and returns whether it was set. */
    public boolean putIfAbsent(String key, V value, Compare... guards) {
        return compareAndSet(key, 0, value, guards);
    }

    /**
     * Sets a key unless it has changed, and returns whether it was set. Either way, the map then shows the current entry.
     *
     * @param revision the {@linkplain Entry#revision revision} of the entry that was read, or 0 if there was none
     */
    public boolean compareAndSet(String key, long revision, V value, Compare... guards) {
        return write(Op.when(isAt(key, revision)).then(putOp(key, value)), guards);
    }

    /** Removes a key, and returns whether it existed. */
    public boolean remove(String key, Compare... guards) {
        return write(Op.when(Compare.exists(prefix + key)).then(Op.delete(prefix + key)), guards);
    }

    /** Removes a key unless it has changed; see {@link #compareAndSet}. */
    public boolean compareAndRemove(String key, long revision, Compare... guards) {
        return write(Op.when(isAt(key, revision)).then(Op.delete(prefix + key)), guards);
    }

    /**
     * Replaces a value atomically, as {@link AtomicUpdate} does, and returns the new one.
     *
     * @param change receives the current value, if any. It may be called several times, so it should have no side effects
     */
    public V update(String key, Function<Optional<V>, V> change, Compare... guards) {
        Bytes full = Bytes.of(prefix + key);
        KeyValue written = AtomicUpdate.update(
                store,
                full,
                () -> loader.ifLoaded().flatMap(cache -> cache.get(full)),
                old -> codec.encode(change.apply(old.map(value -> Values.decode(codec, full, value)))),
                guards);
        awaitCache(written.modRevision());
        return decode(written);
    }

    /**
     * Reports each current entry as added, and then every change, as a {@link LocalCache.Listener} receives them. Calls
     * do not overlap, and may block and use the map. If one throws, that is logged and the next change is reported. A
     * {@linkplain dev.nightjar.StoreObserver#captureContext context} is captured only if the map is already loaded.
     *
     * @return a handle that removes the listener
     * @throws IllegalStateException if the map is closed
     */
    public WatchListener.Registration addListener(Consumer<Change<V>> listener) {
        Objects.requireNonNull(listener, "listener");
        return loader.addListener((snapshot, events) -> events.forEach(event -> {
            try {
                listener.accept(new EventChange(event));
            } catch (Throwable e) { // other JVM languages throw checked exceptions here
                LOG.error("a listener failed on the change of \"{}\"", event.key(), e);
            }
        }));
    }

    /** Stops following the store, and removes the listeners. The stored entries remain. Idempotent. */
    @Override
    public void close() {
        loader.close();
    }

    private boolean write(Op.Txn write, Compare... guards) {
        Result.Txn result = Guards.txn(store, write, guards);
        awaitCache(result.revision());
        return result.succeeded();
    }

    /** Never throws, because the outcome of the write is known. */
    private void awaitCache(long revision) {
        try {
            var unused = loader.await().awaitRevision(revision, Duration.ofNanos(Session.GRACE_NANOS));
        } catch (NightjarException e) {
            LOG.warn("the map \"{}\" does not show its last write yet: {}", prefix, e.getMessage());
        }
    }

    private Op.Put putOp(String key, V value) {
        return Op.put(Bytes.of(prefix + key), codec.encode(Objects.requireNonNull(value, "value")));
    }

    private Compare isAt(String key, long revision) {
        return Compare.number(KeyRange.of(prefix + key), Compare.Field.MOD_REVISION, Compare.Relation.EQUAL, revision);
    }

    private V decode(KeyValue stored) {
        return Values.decode(codec, stored.key(), stored.value());
    }

    private String shorten(Bytes key) {
        return key.toString().substring(prefix.length());
    }

    private final class EventChange implements Change<V> {
        private final Event event;

        EventChange(Event event) {
            this.event = event;
        }

        @Override
        public String key() {
            return shorten(event.key());
        }

        @Override
        public Optional<V> value() {
            return event.type() == Event.Type.PUT ? Optional.of(decode(event.entry())) : Optional.empty();
        }

        @Override
        public Optional<V> previous() {
            return event.previous().map(TypedMap.this::decode);
        }
    }
}
