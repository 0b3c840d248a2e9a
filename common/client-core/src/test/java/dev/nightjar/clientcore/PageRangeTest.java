/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class PageRangeTest {
    private static final Comparator<ByteString> ORDER = ByteString.unsignedLexicographicalComparator();
    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);
    private static final int KEYS = 100_000;
    private static final int LIMIT = 200;

    private static Arguments keys(String name, IntFunction<ByteString> key) {
        return Arguments.argumentSet(name, key);
    }

    static Stream<Arguments> layouts() {
        Random random = new Random(1);
        return Stream.of(
                keys("decimal", i -> ByteString.copyFromUtf8("/data/" + i)),
                keys(
                        "paths",
                        i -> ByteString.copyFromUtf8("/registry/pods/namespace-" + i % 70 + "/deployment/pod-" + i)),
                keys("bytes with runs of 0 and 0xff", _ -> {
                    byte[] key = new byte[1 + random.nextInt(30)];
                    for (int i = 0; i < key.length; i++) {
                        key[i] = (byte) (random.nextInt(4) - 2);
                    }
                    return ByteString.copyFrom(key);
                }));
    }

    @ParameterizedTest
    @MethodSource("layouts")
    void every_key_is_read_once_and_counted_far_less_often_than_once_for_each_page(IntFunction<ByteString> layout) {
        List<ByteString> all = IntStream.range(0, KEYS)
                .mapToObj(layout)
                .distinct()
                .sorted(ORDER)
                .toList();
        for (ByteString rangeEnd : List.of(ZERO, all.get(all.size() - 1234))) {
            List<ByteString> expected = all.subList(10, indexOfEnd(all, rangeEnd));
            List<ByteString> read = new ArrayList<>();
            long counted = 0;
            int requests = 0;
            for (PageRange page = PageRange.of(all.get(10), rangeEnd); page != null; requests++) {
                List<ByteString> matching = all.subList(indexOf(all, page.key()), indexOfEnd(all, page.end()));
                var response =
                        RangeResponse.newBuilder().setCount(matching.size()).setMore(matching.size() > LIMIT);
                for (ByteString key : matching.subList(0, Math.min(LIMIT, matching.size()))) {
                    response.addKvs(KeyValue.newBuilder().setKey(key));
                    read.add(key);
                }
                counted += matching.size();
                page = page.next(response.build());
            }

            int pages = expected.size() / LIMIT;
            assertThat(read.equals(expected)).as("all keys in order").isTrue();
            assertThat(requests).isLessThan(2 * pages);
            assertThat(counted)
                    .as("a quarter of what requests for the whole rest count")
                    .isLessThan((long) pages * expected.size() / 8);
        }
    }

    private static int indexOfEnd(List<ByteString> all, ByteString end) {
        return end.equals(ZERO) ? all.size() : indexOf(all, end);
    }

    private static int indexOf(List<ByteString> all, ByteString key) {
        int index = Collections.binarySearch(all, key, ORDER);
        return index < 0 ? -index - 1 : index;
    }
}
