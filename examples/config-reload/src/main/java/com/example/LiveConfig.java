package com.example;

import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.Watch;
import dev.nightjar.WatchListener;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/** Follows the keys below a prefix. */
public final class LiveConfig {
    private LiveConfig() {}

    /** Passes the settings to {@code reload} now, and again after each change until the result is closed. */
    public static WatchListener.Registration follow(Store store, String prefix, Consumer<Map<String, String>> reload) {
        Map<String, String> settings = new HashMap<>();
        Result.Range initial = store.range(KeyRange.prefix(prefix));
        for (KeyValue entry : initial.entries()) {
            settings.put(entry.key().toString(), entry.value().toString());
        }
        reload.accept(Map.copyOf(settings));

        // Start just after the read, so that no change is missed or seen twice.
        Watch changes = Watch.prefix(prefix).withStartRevision(initial.revision() + 1);
        return store.watch(changes, batch -> {
            for (Event event : batch.events()) {
                switch (event.type()) {
                    case PUT -> settings.put(event.key().toString(), event.value().toString());
                    case DELETE -> settings.remove(event.key().toString());
                }
            }
            // A transaction is never split across batches, so its changes take effect together.
            reload.accept(Map.copyOf(settings));
        });
    }
}
