/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.common.collect.Iterators;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Collects the chunks of a range, in a temporary file once they outgrow a page. A range is printed only when it is
 * complete, so that a slow reader of the output causes neither a timeout nor a compacted revision. Not thread-safe.
 */
final class RangeSpool implements AutoCloseable {
    /** All fields but the key-values. */
    private final RangeResponse.Builder summary = RangeResponse.newBuilder();

    /** The key-values after those in the file. */
    private final List<KeyValue> newest = new ArrayList<>();

    private long newestBytes;
    private @Nullable SeekableByteChannel file;
    private int chunksInFile;

    private RangeSpool() {}

    /** Holds a response that is in memory already. */
    static RangeSpool of(RangeResponse response) {
        RangeSpool spool = new RangeSpool();
        spool.merge(response);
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

    private void merge(RangeResponse chunk) {
        summary.mergeFrom(chunk.toBuilder().clearKvs().build());
        newest.addAll(chunk.getKvsList());
    }

    /** Merges a chunk into the response. */
    void add(RangeResponse chunk) {
        merge(chunk);
        newestBytes += chunk.getSerializedSize();
        if (newestBytes < RangePager.MAX_PAGE_BYTES / 2) {
            return;
        }
        try {
            if (file == null) {
                file = Files.newByteChannel(Files.createTempFile("nightjar-get", null), READ, WRITE, DELETE_ON_CLOSE);
            }
            RangeResponse.newBuilder().addAllKvs(newest).build().writeDelimitedTo(Channels.newOutputStream(file));
        } catch (IOException e) {
            throw failure(e);
        }
        chunksInFile++;
        newest.clear();
        newestBytes = 0;
    }

    void print(Printer printer) {
        try {
            InputStream in = file == null ? InputStream.nullInputStream() : Channels.newInputStream(file.position(0));
            var chunks = IntStream.rangeClosed(0, chunksInFile)
                    .mapToObj(chunk -> (chunk < chunksInFile ? read(in) : newest).iterator());
            printer.range(summary.build(), Iterators.concat(chunks.iterator()));
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private static List<KeyValue> read(InputStream in) {
        try {
            return RangeResponse.parseDelimitedFrom(in).getKvsList();
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public void close() {
        try {
            if (file != null) {
                file.close();
            }
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private static CtlException failure(IOException cause) {
        return new CtlException(
                ExitCode.IO,
                "cannot keep the range in a temporary file: " + cause.getMessage()
                        + "; set TMPDIR to another directory",
                cause);
    }
}
