/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.Result;
import dev.nightjar.Store;
import java.util.HexFormat;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The first tickets of the ready or the delayed items, in the order of their times. It holds a bounded window, which follows
 * the events of a watch, and reads the next page when that runs low. Not thread-safe.
 */
final class Backlog {
    /** Large, because etcd counts the whole range for each page. */
    private static final int PAGE = 1000;

    /** @param micros when the item was added, or is due */
    record Waiting(Ticket ticket, long micros) {}

    private final Store store;
    private final String prefix;
    private final NavigableMap<Bytes, Waiting> window = new TreeMap<>();

    /** The first key that the window does not cover, or null if it covers all. */
    private @Nullable Bytes unread;

    Backlog(Store store, String prefix) {
        this.store = store;
        this.prefix = prefix;
        unread = Bytes.of(prefix);
    }

    void apply(Event event) {
        window.remove(event.key());
        if (event.type() == Event.Type.PUT && (unread == null || event.key().compareTo(unread) < 0)) {
            add(event.entry());
            if (window.size() > 2 * PAGE) {
                unread = window.lastKey();
                window.remove(unread);
            }
        }
    }

    List<Waiting> first(int count) {
        while (unread != null && window.size() < count) {
            Result.Range page = store.range(
                    Op.range(new KeyRange(unread, KeyRange.prefix(prefix).end()))
                            .withLimit(PAGE));
            page.entries().forEach(this::add);
            unread = page.more() ? page.entries().get(page.entries().size() - 1).key() : null;
        }
        return window.values().stream().limit(count).toList();
    }

    private void add(KeyValue stored) {
        Ticket.parse(stored).ifPresent(ticket -> {
            String time = stored.key().toString().substring(prefix.length(), prefix.length() + WorkLayout.DIGITS);
            if (time.chars().allMatch(HexFormat::isHexDigit)) {
                window.put(stored.key(), new Waiting(ticket, HexFormat.fromHexDigitsToLong(time)));
            }
        });
    }
}
