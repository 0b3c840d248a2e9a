/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.RangePager;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Keys are strings with one character for each byte. */
class RangeListerTest {
    private static final long REVISION = 7;

    private List<String> keys = List.of();
    private int requests;
    private long readKeys;
    private long countedKeys;

    /** A large count makes the lister narrow its window however few keys there are. */
    private long extraCount;

    @ParameterizedTest
    @ValueSource(longs = {0, 1_000_000})
    void random_binary_keys_are_listed_once_and_in_order(long extra) {
        extraCount = extra;
        Random random = new Random(Long.getLong("nightjar.seed", 1));
        store(Stream.generate(() -> randomKey(random, random.nextInt(1, 9))).limit(10_000));
        for (int i = 0; i < 100; i++) {
            String prefix = randomKey(random, random.nextInt(3));
            int depth = random.nextInt(1, 4);

            assertThat(list(prefix, depth))
                    .isEqualTo(keys.stream()
                            .filter(key -> key.startsWith(prefix))
                            .map(key -> entryOf(key, prefix, depth))
                            .distinct()
                            .toList());
        }
    }

    @ParameterizedTest
    @CsvSource({"1,false", "200,false", "1000,false", "20000,false", "100,true", "250,true", "400,true", "2000,true"})
    void cost_follows_the_entries_and_the_server_counts_each_key_only_a_few_times(int keysPerFolder, boolean uuids) {
        int folders = 100_000 / keysPerFolder;
        IntFunction<Object> name = i -> uuids ? UUID.nameUUIDFromBytes(("f" + i).getBytes(ISO_8859_1)) : "f" + i;
        store(IntStream.range(0, 100_000).mapToObj(i -> "/t/" + name.apply(i / keysPerFolder) + "/k" + i));

        assertThat(list("/t/", 1)).hasSize(folders);

        assertThat(readKeys).isLessThanOrEqualTo((folders + 1L) * RangePager.KEYS_PER_ROUND_TRIP);
        assertThat(requests)
                .isLessThanOrEqualTo(keysPerFolder < RangePager.KEYS_PER_ROUND_TRIP ? 200 : folders * 3 / 2 + 10);
        assertThat(countedKeys).isLessThan(30 * 100_000);
    }

    @Test
    void response_that_is_too_large_is_requested_again_with_fewer_keys() {
        store(IntStream.range(0, 20).mapToObj(i -> i + "x".repeat(1 << 20)));

        assertThat(list("", 1).size()).isEqualTo(20);
    }

    private void store(Stream<String> all) {
        keys = all.sorted().distinct().toList();
    }

    private List<String> list(String prefix, int depth) {
        requests = 0;
        RangeLister lister = new RangeLister(
                this::range,
                ListKeysRequest.newBuilder()
                        .setPrefix(ByteString.copyFrom(prefix, ISO_8859_1))
                        .setDepth(depth)
                        .build());
        List<String> lines = new ArrayList<>();
        ListKeysResponse page;
        do {
            page = lister.nextPage();
            for (ListEntry entry : page.getEntriesList()) {
                lines.add(entry.getKey().toString(ISO_8859_1) + (entry.getFolder() ? " folder" : ""));
            }
        } while (!page.getNext().isEmpty());
        return lines;
    }

    private RangeResponse range(RangeRequest request, int maxResponseBytes) {
        assertThat(request.getKeysOnly()).isTrue();
        assertThat(request.getRevision()).isEqualTo(requests == 0 ? 0 : REVISION);
        String end = request.getRangeEnd().toString(ISO_8859_1);
        List<String> range = keys.subList(
                position(request.getKey().toString(ISO_8859_1)), end.equals("\0") ? keys.size() : position(end));
        RangeResponse.Builder builder = RangeResponse.newBuilder()
                .setCount(range.size() + extraCount)
                .setMore(range.size() > request.getLimit());
        builder.getHeaderBuilder().setRevision(REVISION + requests);
        range.stream()
                .limit(request.getLimit())
                .forEach(key -> builder.addKvsBuilder().setKey(ByteString.copyFrom(key, ISO_8859_1)));
        RangeResponse response = builder.build();
        if (response.getSerializedSize() > maxResponseBytes) {
            throw new RpcException(
                    Status.RESOURCE_EXHAUSTED.withDescription("gRPC message exceeds maximum size 1: 2"), false);
        }
        requests++;
        readKeys += response.getKvsCount();
        countedKeys += range.size();
        return response;
    }

    private int position(String key) {
        int found = Collections.binarySearch(keys, key);
        return found < 0 ? -1 - found : found;
    }

    private static String entryOf(String key, String prefix, int depth) {
        int length = Math.max(1, prefix.length());
        for (int level = 0; level < depth && length > 0; level++) {
            length = key.indexOf('/', length) + 1;
        }
        return length == 0 ? key : key.substring(0, length) + " folder";
    }

    private static String randomKey(Random random, int length) {
        String alphabet = "\0./0\u00ff";
        StringBuilder key = new StringBuilder();
        random.ints(length, 0, alphabet.length()).forEach(i -> key.append(alphabet.charAt(i)));
        return key.toString();
    }
}
