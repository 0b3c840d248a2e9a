package com.example;

import static java.util.stream.Collectors.toUnmodifiableMap;

import dev.nightjar.LocalCache;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import java.util.Map;
import java.util.function.Consumer;

/** Follows the keys below a prefix. */
public final class LiveConfig {
    private LiveConfig() {}

    /** Passes the current settings to {@code reload}, and again after each change until the result is closed. */
    public static LocalCache follow(Store store, String prefix, Consumer<Map<String, String>> reload) {
        LocalCache cache = store.cache(Subscription.prefix(prefix));
        cache.addListener((snapshot, events) -> reload.accept(settings(snapshot)));
        return cache;
    }

    private static Map<String, String> settings(LocalCache.Snapshot snapshot) {
        return snapshot.entries().values().stream()
                .collect(toUnmodifiableMap(entry -> entry.key().toString(), entry -> entry.value().toString()));
    }
}
