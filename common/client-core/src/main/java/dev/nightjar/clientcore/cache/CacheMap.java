/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.cache;

import com.google.common.collect.ForwardingCollection;
import com.google.common.collect.ForwardingNavigableMap;
import com.google.common.collect.ForwardingSet;
import dev.nightjar.Bytes;
import dev.nightjar.KeyValue;
import java.util.Collection;
import java.util.Collections;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Set;
import java.util.SortedMap;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A view of whichever immutable map a supplier currently returns. Derived views follow the supplier too. Thread-safe.
 *
 * <p>Spliterators are forwarded because the default one reads the size and the elements in separate calls, which may
 * see different maps.
 */
final class CacheMap extends ForwardingNavigableMap<Bytes, KeyValue> {
    private final Supplier<NavigableMap<Bytes, KeyValue>> current;

    private CacheMap(Supplier<NavigableMap<Bytes, KeyValue>> current) {
        this.current = current;
    }

    /** Returns a view whose mutators all throw, even those that would have no effect. */
    static NavigableMap<Bytes, KeyValue> of(Supplier<NavigableMap<Bytes, KeyValue>> current) {
        return Collections.unmodifiableNavigableMap(new CacheMap(current));
    }

    @Override
    protected NavigableMap<Bytes, KeyValue> delegate() {
        return current.get();
    }

    /** An empty {@code TreePMap} throws from this method and from {@link #lastEntry}, instead of returning null. */
    @Override
    public @Nullable Entry<Bytes, KeyValue> firstEntry() {
        NavigableMap<Bytes, KeyValue> map = delegate();
        return map.isEmpty() ? null : map.firstEntry();
    }

    @Override
    public @Nullable Entry<Bytes, KeyValue> lastEntry() {
        return descendingMap().firstEntry();
    }

    @Override
    public NavigableMap<Bytes, KeyValue> descendingMap() {
        return derive(NavigableMap::descendingMap);
    }

    @Override
    public NavigableMap<Bytes, KeyValue> subMap(Bytes from, boolean fromInclusive, Bytes to, boolean toInclusive) {
        return derive(map -> map.subMap(from, fromInclusive, to, toInclusive));
    }

    @Override
    public SortedMap<Bytes, KeyValue> subMap(Bytes from, Bytes to) {
        return subMap(from, true, to, false);
    }

    @Override
    public NavigableMap<Bytes, KeyValue> headMap(Bytes to, boolean inclusive) {
        return derive(map -> map.headMap(to, inclusive));
    }

    @Override
    public SortedMap<Bytes, KeyValue> headMap(Bytes to) {
        return headMap(to, false);
    }

    @Override
    public NavigableMap<Bytes, KeyValue> tailMap(Bytes from, boolean inclusive) {
        return derive(map -> map.tailMap(from, inclusive));
    }

    @Override
    public SortedMap<Bytes, KeyValue> tailMap(Bytes from) {
        return tailMap(from, true);
    }

    private CacheMap derive(UnaryOperator<NavigableMap<Bytes, KeyValue>> view) {
        var unused = view.apply(delegate()); // rejects bad bounds now instead of at the first use
        return new CacheMap(() -> view.apply(delegate()));
    }

    @Override
    public Set<Bytes> keySet() {
        return navigableKeySet();
    }

    @Override
    public NavigableSet<Bytes> descendingKeySet() {
        return descendingMap().navigableKeySet();
    }

    @Override
    public NavigableSet<Bytes> navigableKeySet() {
        return new StandardNavigableKeySet() {
            @Override
            public Spliterator<Bytes> spliterator() {
                return current.get().navigableKeySet().spliterator();
            }
        };
    }

    @Override
    public Collection<KeyValue> values() {
        return new ForwardingCollection<>() {
            @Override
            protected Collection<KeyValue> delegate() {
                return current.get().values();
            }

            @Override
            public Spliterator<KeyValue> spliterator() {
                return Spliterators.spliterator(delegate(), Spliterator.ORDERED);
            }
        };
    }

    @Override
    public Set<Entry<Bytes, KeyValue>> entrySet() {
        return new ForwardingSet<>() {
            @Override
            protected Set<Entry<Bytes, KeyValue>> delegate() {
                return current.get().entrySet();
            }

            @Override
            public Spliterator<Entry<Bytes, KeyValue>> spliterator() {
                return Spliterators.spliterator(delegate(), Spliterator.ORDERED | Spliterator.DISTINCT);
            }
        };
    }
}
