/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.WatchListener;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reports a function of a cached range to an observer. The cache calls it from one thread at a time. */
final class RangeView<T> implements LocalCache.Listener {
    private final LocalCache cache;
    private final Function<Collection<KeyValue>, T> view;
    private final Observer<T> observer;
    private @Nullable T last;

    private RangeView(LocalCache cache, Function<Collection<KeyValue>, T> view, Observer<T> observer) {
        this.cache = cache;
        this.view = view;
        this.observer = observer;
    }

    static <T> WatchListener.Registration observe(
            Store store, KeyRange range, Function<Collection<KeyValue>, T> view, Observer<T> observer) {
        Objects.requireNonNull(observer, "observer");
        LocalCache cache = store.cache(Subscription.of(range));
        cache.addListener(new RangeView<>(cache, view, observer));
        return cache::close;
    }

    @Override
    public void onChange(LocalCache.Snapshot snapshot, List<Event> events) {
        T value = view.apply(snapshot.entries().values());
        if (!value.equals(last)) {
            last = value;
            observer.onChange(value);
        }
    }

    @Override
    public void onError(NightjarException error) {
        cache.close();
        observer.onError(error);
    }
}
