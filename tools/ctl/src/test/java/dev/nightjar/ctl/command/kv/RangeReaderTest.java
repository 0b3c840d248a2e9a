/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.ctl.print.Output;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import io.grpc.Status;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The range has 1,000 keys and 10 MB, and each key has changed at the revision that is read. */
class RangeReaderTest {
    private static final int KEYS = 1000;
    private static final ByteString VALUE = ByteString.copyFrom(new byte[10_000]);

    private final RangeRequest.Builder request =
            RangeRequest.newBuilder().setKey(key(0)).setRangeEnd(key(KEYS));

    private long revision = 7;

    /** How often a compaction overtakes a later page. */
    private int compactions;

    private int largestResponse;

    @ParameterizedTest
    @CsvSource({"0,0", "1,0", "2,0", "3,0", "0,700", "0,999", "0,1000", "0,1001"})
    void pages_add_up_to_the_response_at_one_revision(int compactionCount, int limit) throws IOException {
        compactions = compactionCount;
        request.setLimit(limit);

        RangeResponse printed = print();

        assertThat(largestResponse <= RangeReader.MAX_PAGE_BYTES).isEqualTo(compactionCount < 3);
        assertThat(revision).isEqualTo(7 + compactionCount);
        assertThat(printed.equals(range(request.build(), Integer.MAX_VALUE))).isTrue();
    }

    @Test
    void requested_revision_is_not_replaced_by_a_later_one() {
        compactions = 1;
        request.setRevision(7);

        assertThatThrownBy(this::print).hasMessageContaining("compacted");
    }

    @ParameterizedTest
    @EnumSource(names = {"SIMPLE", "JSON", "PROTOBUF", "FIELDS"})
    void printing_ends_when_the_output_is_closed(OutputFormat format) {
        var attempted = new AtomicLong();
        var closed = new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8) {
            @Override
            public void write(byte[] bytes, int offset, int length) {
                attempted.addAndGet(length);
                setError();
            }
        };

        try (RangeSpool spool = new RangeReader(this::range).read(request.build())) {
            Printer printer = format.printer(Printer.Kind.KV, new Output(closed, closed), false);
            assertThatThrownBy(() -> spool.print(printer)).hasMessageContaining("cannot write to standard output");
        }
        assertThat(attempted).hasValueLessThan(1 << 20);
    }

    private RangeResponse print() throws IOException {
        var bytes = new ByteArrayOutputStream();
        var out = new PrintStream(bytes, false, StandardCharsets.UTF_8);
        try (RangeSpool spool = new RangeReader(this::range).read(request.build())) {
            spool.print(OutputFormat.PROTOBUF.printer(Printer.Kind.KV, new Output(out, out), false));
        }
        return RangeResponse.parseFrom(bytes.toByteArray());
    }

    private static ByteString key(int number) {
        return ByteString.copyFromUtf8("k" + (10_000 + number));
    }

    private RangeResponse range(RangeRequest page, int maxBytes) {
        if (!page.getKey().equals(key(0)) && compactions > 0) {
            compactions--;
            revision++;
            throw new RpcException(Status.OUT_OF_RANGE.withDescription(Errors.COMPACTED), false);
        }
        RangeResponse.Builder builder = RangeResponse.newBuilder();
        builder.getHeaderBuilder().setRevision(revision);
        for (int i = 0; i < KEYS; i++) {
            if (ByteString.unsignedLexicographicalComparator().compare(key(i), page.getKey()) >= 0) {
                builder.setCount(builder.getCount() + 1);
                builder.setMore(page.getLimit() > 0 && builder.getCount() > page.getLimit());
                if (!builder.getMore()) {
                    builder.addKvsBuilder().setKey(key(i)).setValue(VALUE).setModRevision(revision);
                }
            }
        }
        RangeResponse response = builder.build();
        if (response.getSerializedSize() > maxBytes) {
            throw new RpcException(
                    Status.RESOURCE_EXHAUSTED.withDescription("gRPC message exceeds maximum size 1: 2"), false);
        }
        largestResponse = Math.max(largestResponse, response.getSerializedSize());
        return response;
    }
}
