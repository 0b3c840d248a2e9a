/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.ctl.command.KeySpool;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Collects the chunks of a range, in a temporary file if they are large. A range is printed only when it is
 * complete, so that a slow reader of the output causes neither a timeout nor a compacted revision. Not thread-safe.
 */
final class RangeSpool implements AutoCloseable {
    /** All fields but the key-values. */
    private final RangeResponse.Builder summary = RangeResponse.newBuilder();

    private final KeySpool keys = new KeySpool();

    /** The key-values of a single response, which need no file. */
    private List<KeyValue> inMemory = List.of();

    private RangeSpool() {}

    /** Holds a response that is in memory already. */
    static RangeSpool of(RangeResponse response) {
        RangeSpool spool = new RangeSpool();
        spool.summary.mergeFrom(response.toBuilder().clearKvs().build());
        spool.inMemory = response.getKvsList();
        return spool;
    }

    /** Holds the chunks that the source adds. */
    static RangeSpool of(Consumer<RangeSpool> source) {
        RangeSpool spool = new RangeSpool();
        try {
            source.accept(spool);
            return spool;
        } catch (RuntimeException e) {
            spool.close();
            throw e;
        }
    }

    /** Merges a chunk into the response. */
    void add(RangeResponse chunk) {
        summary.mergeFrom(chunk.toBuilder().clearKvs().build());
        chunk.getKvsList().forEach(keys::add);
    }

    void print(Printer printer) {
        var spooled = Stream.generate(() -> Objects.requireNonNull(keys.next())).limit(keys.size());
        printer.range(summary.build(), keys.size() == 0 ? inMemory.iterator() : spooled.iterator());
    }

    @Override
    public void close() {
        keys.close();
    }
}
