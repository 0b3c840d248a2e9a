/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleListRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseStatus;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveResponse;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.proto.v1.LogEntry;
import java.util.ArrayList;
import java.util.List;

/**
 * Describes all that a member serves, with one line for each fact. The first word of a line is its kind. The lines are
 * compared with recorded ones, so their format must not change. Not thread-safe.
 */
final class Contents {
    private static final int MAX_PRINTED_BYTES = 40;

    private final ApiClient root;
    private final List<String> lines = new ArrayList<>();

    private Contents(ApiClient root) {
        this.root = root;
    }

    static List<String> read(ApiClient root) {
        Contents contents = new Contents(root);
        contents.addKeys();
        contents.addLeases();
        contents.addAuth();
        contents.addMembers();
        return List.copyOf(contents.lines);
    }

    /** Returns the lines that a revision bump leaves as they are. */
    static List<String> withoutHistory(List<String> lines) {
        return lines.stream()
                .filter(line -> !line.matches("(revision|past|event|log) .*"))
                .toList();
    }

    static List<String> withoutTimes(List<String> lines) {
        return lines.stream().map(line -> line.replaceFirst(" time \\d+", "")).toList();
    }

    /** Returns the keys that start with {@code prefix}, with only their values. */
    static List<String> values(List<String> lines, String prefix) {
        return lines.stream()
                .filter(line -> line.startsWith("key \"" + prefix))
                .map(line -> line.substring(0, line.lastIndexOf(" create ")))
                .toList();
    }

    private void addKeys() {
        long revision = root.revision(); // a linearizable read, which the hash is not
        HashKVResponse hash = root.maintenance().hashKV(HashKVRequest.getDefaultInstance());
        long compacted = hash.getCompactRevision();
        lines.add("revision %d compacted %d hash %08x".formatted(revision, compacted, hash.getHash()));
        range(revision).forEach(kv -> lines.add("key " + describe(kv)));
        if (compacted > 0 && compacted < revision) {
            range(compacted).forEach(kv -> lines.add("past " + describe(kv)));
            addEvents(compacted + 1, revision);
        }
        for (LogEntry entry : root.log(0)) {
            lines.add("log %d %s %s version %d time %d by %s %s"
                    .formatted(
                            entry.getRevision(),
                            entry.getType(),
                            quote(entry.getKey()),
                            entry.getVersion(),
                            entry.getTimeMs(),
                            entry.getAuthor().getKind(),
                            quote(entry.getAuthor().getNameBytes())));
        }
    }

    private List<KeyValue> range(long revision) {
        RangeRequest request = RangeRequest.newBuilder()
                .setKey(ApiClient.ZERO)
                .setRangeEnd(ApiClient.ZERO)
                .setRevision(revision)
                .build();
        return root.kv().range(request).getKvsList();
    }

    private void addEvents(long first, long last) {
        try (WatchCall watch = WatchCall.open(root)) {
            var _ = watch.createAndAwait(
                    WatchCall.allKeys().setStartRevision(first).setPrevKv(true));
            for (long reached = 0; reached < last; ) {
                for (Event event : watch.next().getEventsList()) {
                    reached = event.getKv().getModRevision();
                    lines.add("event %s %s previous %d"
                            .formatted(
                                    event.getType(),
                                    describe(event.getKv()),
                                    event.getPrevKv().getModRevision()));
                }
            }
        }
    }

    private void addLeases() {
        List<LeaseStatus> leases = root.lease()
                .leaseLeases(LeaseLeasesRequest.getDefaultInstance())
                .getLeasesList();
        for (long id : leases.stream().map(LeaseStatus::getID).sorted().toList()) {
            LeaseTimeToLiveResponse lease = root.lease()
                    .leaseTimeToLive(LeaseTimeToLiveRequest.newBuilder()
                            .setID(id)
                            .setKeys(true)
                            .build());
            List<String> keys =
                    lease.getKeysList().stream().map(Contents::quote).sorted().toList();
            lines.add("lease %x ttl %d keys %s".formatted(id, lease.getGrantedTTL(), keys));
        }
    }

    private void addAuth() {
        lines.add("auth enabled "
                + root.auth().authStatus(AuthStatusRequest.getDefaultInstance()).getEnabled());
        for (String user :
                root.auth().userList(AuthUserListRequest.getDefaultInstance()).getUsersList()) {
            var request = AuthUserGetRequest.newBuilder().setName(user).build();
            lines.add("user %s roles %s"
                    .formatted(user, root.auth().userGet(request).getRolesList()));
        }
        for (String role :
                root.auth().roleList(AuthRoleListRequest.getDefaultInstance()).getRolesList()) {
            var request = AuthRoleGetRequest.newBuilder().setRole(role).build();
            List<String> permissions = root.auth().roleGet(request).getPermList().stream()
                    .map(Contents::describe)
                    .toList();
            lines.add("role %s %s".formatted(role, permissions));
        }
    }

    private void addMembers() {
        MemberListResponse list = root.cluster()
                .memberList(MemberListRequest.newBuilder().setLinearizable(true).build());
        lines.add("cluster %x".formatted(list.getHeader().getClusterId()));
        for (Member member : list.getMembersList()) {
            lines.add("member %x %s %s learner %b"
                    .formatted(member.getID(), member.getName(), member.getPeerURLsList(), member.getIsLearner()));
        }
    }

    private static String describe(Permission permission) {
        return permission.getPermType() + " " + quote(permission.getKey()) + " to " + quote(permission.getRangeEnd());
    }

    private static String describe(KeyValue kv) {
        return "%s = %s create %d mod %d version %d lease %x"
                .formatted(
                        quote(kv.getKey()),
                        quote(kv.getValue()),
                        kv.getCreateRevision(),
                        kv.getModRevision(),
                        kv.getVersion(),
                        kv.getLease());
    }

    private static String quote(ByteString bytes) {
        return bytes.size() <= MAX_PRINTED_BYTES
                ? '"' + TextFormat.escapeBytes(bytes) + '"'
                : "(%d bytes, CRC %08x)"
                        .formatted(
                                bytes.size(),
                                Hashing.crc32c().hashBytes(bytes.toByteArray()).asInt());
    }
}
