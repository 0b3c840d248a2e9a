/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Collection;
import java.util.List;

/**
 * Derives member and cluster IDs in the same way as etcd.
 *
 * <p>For example, a single member at {@code http://localhost:2380} with token {@code etcd-cluster} has ID
 * {@code 8e9e05c52164694d} in cluster {@code cdf818194e3a8c32}.
 */
public final class MemberIds {
    private MemberIds() {}

    /**
     * Returns the first eight bytes of the SHA-1 of the sorted, concatenated URLs and the token. For a member added at
     * run time, pass the Unix time in seconds as the token so that IDs are not reused.
     */
    public static MemberId memberId(List<ServerUrl> peerUrls, String token) {
        MessageDigest sha1 = sha1();
        for (String url : ServerUrl.toStrings(peerUrls).stream().sorted().toList()) {
            sha1.update(url.getBytes(StandardCharsets.UTF_8));
        }
        sha1.update(token.getBytes(StandardCharsets.UTF_8));
        return new MemberId(firstEightBytes(sha1));
    }

    /** Returns the ID of a listed member. */
    public static MemberId memberId(InitialCluster cluster, String name) {
        List<ServerUrl> urls = cluster.members().get(name);
        if (urls == null) {
            throw new IllegalArgumentException("no member " + name + " in " + cluster.text());
        }
        return memberId(urls, cluster.token());
    }

    public static long clusterId(InitialCluster cluster) {
        return clusterId(cluster.members().keySet().stream()
                .map(name -> memberId(cluster, name))
                .toList());
    }

    /** Returns the first eight bytes of the SHA-1 of the big-endian member IDs in ascending unsigned order. */
    public static long clusterId(Collection<MemberId> members) {
        MessageDigest sha1 = sha1();
        for (MemberId member : members.stream().sorted().toList()) {
            sha1.update(ByteBuffer.allocate(Long.BYTES).putLong(member.value()).array());
        }
        return firstEightBytes(sha1);
    }

    private static long firstEightBytes(MessageDigest digest) {
        return ByteBuffer.wrap(digest.digest()).getLong();
    }

    private static MessageDigest sha1() {
        try {
            return MessageDigest.getInstance("SHA-1");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-1", e);
        }
    }
}
