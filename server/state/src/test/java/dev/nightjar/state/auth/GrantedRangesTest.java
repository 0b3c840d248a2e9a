/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.range.KeyRangeSet;
import dev.nightjar.proto.authpb.Permission;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Compares random grants and queries with a naive model: a range is covered if each of its keys is in some grant.
 *
 * <p>Bounds have up to two bytes, each 0 or 1. A gap between grants starts at a bound or right after a single key, so
 * it contains a key of up to three bytes, and checking those keys is exhaustive.
 */
class GrantedRangesTest {
    private static final List<byte[]> BOUNDS = keys(2);
    private static final List<byte[]> KEYS = keys(3);

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final Random random = new Random(seed);

    @Test
    void coverage_matches_the_union_of_the_grants() {
        int covered = 0;
        for (int round = 0; round < 20_000; round++) {
            List<Permission> grants = new ArrayList<>();
            while (random.nextInt(5) > 0) {
                grants.add(range());
            }
            KeyRangeSet ranges = AuthUser.union(grants);
            NavigableSet<byte[]> keySet = new TreeSet<>(Arrays::compareUnsigned);
            KEYS.stream().filter(key -> random.nextInt(5) == 0).forEach(keySet::add);
            assertThat(ranges.covers(keySet))
                    .as("%s, -Dnightjar.seed=%d", text(grants), seed)
                    .isEqualTo(keySet.stream()
                            .allMatch(key -> grants.stream().anyMatch(grant -> contains(grant, key))));
            Permission query = range();
            List<byte[]> keysInQuery =
                    KEYS.stream().filter(key -> contains(query, key)).toList();
            if (!keysInQuery.isEmpty()) {
                boolean expected =
                        keysInQuery.stream().allMatch(key -> grants.stream().anyMatch(grant -> contains(grant, key)));
                assertThat(ranges.covers(
                                query.getKey().toByteArray(),
                                query.getRangeEnd().toByteArray()))
                        .as("%s of %s, -Dnightjar.seed=%d", text(query), text(grants), seed)
                        .isEqualTo(expected);
                covered += expected ? 1 : 0;
            }
        }
        assertThat(covered).as("covered queries").isGreaterThan(1000);
    }

    private Permission range() {
        Permission.Builder range = Permission.newBuilder().setKey(ByteString.copyFrom(bound()));
        if (random.nextBoolean()) {
            range.setRangeEnd(ByteString.copyFrom(bound()));
        }
        return range.build();
    }

    private byte[] bound() {
        return BOUNDS.get(random.nextInt(BOUNDS.size()));
    }

    private static boolean contains(Permission range, byte[] key) {
        byte[] from = range.getKey().toByteArray();
        byte[] end = range.getRangeEnd().toByteArray();
        if (end.length == 0) {
            return Arrays.equals(from, key);
        }
        boolean open = end.length == 1 && end[0] == 0;
        return Arrays.compareUnsigned(from, key) <= 0 && (open || Arrays.compareUnsigned(key, end) < 0);
    }

    /** Returns all non-empty keys of the bytes 0 and 1, up to the given length. */
    private static List<byte[]> keys(int maxLength) {
        List<byte[]> keys = new ArrayList<>(List.of(new byte[] {0}, new byte[] {1}));
        for (int i = 0; keys.get(i).length < maxLength; i++) {
            for (byte last = 0; last <= 1; last++) {
                byte[] longer = Arrays.copyOf(keys.get(i), keys.get(i).length + 1);
                longer[longer.length - 1] = last;
                keys.add(longer);
            }
        }
        return keys;
    }

    private static List<String> text(List<Permission> grants) {
        return grants.stream().map(GrantedRangesTest::text).toList();
    }

    private static String text(Permission range) {
        HexFormat hex = HexFormat.of();
        return hex.formatHex(range.getKey().toByteArray()) + ".."
                + hex.formatHex(range.getRangeEnd().toByteArray());
    }
}
