/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.audit;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.replication.AutomaticActionObserver;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.apply.AuthChange;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.apply.Result;
import io.grpc.Status;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Records the changes that this member makes without a client's request. Thread-safe. */
public final class AutomaticActionAuditor implements AutomaticActionObserver {
    private final AuditLog log;

    public AutomaticActionAuditor(AuditLog log) {
        this.log = log;
    }

    @Override
    public void onCommand(CommandType type, byte[] body, Result result) {
        ApiError error = result.errorOrNull();
        Status status =
                error == null ? Status.OK : Status.fromCodeValue(error.code()).withDescription(error.text());
        try {
            switch (type) {
                case COMPACTION ->
                    add("Compact", AuditPolicy.target(ProtoParser.parse(CompactionRequest.parser(), body)), status);
                case ALARM -> add("Alarm", AuditPolicy.target(ProtoParser.parse(AlarmRequest.parser(), body)), status);
                case AUTH -> addAuthChange(body, status);
                default -> {}
            }
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("this member proposed a malformed " + type, e);
        }
    }

    @Override
    public void onDefragmented(@Nullable Exception failure) {
        add("Defragment", Map.of(), failure == null ? Status.OK : Status.UNKNOWN.withDescription(failure.toString()));
    }

    @Override
    public void onMembershipChanged(MemberChange change) {
        String id = Long.toHexString(change.member().getID());
        String urls = String.join(",", change.member().getPeerURLsList());
        switch (change.kind()) {
            case ADD -> add("MemberAdd", Map.of("peer-urls", urls, "learner", "true"), Status.OK);
            case ADD_REPLICA -> add("AddReplica", Map.of("peer-urls", urls), Status.OK);
            case REMOVE -> add("MemberRemove", Map.of("member", id), Status.OK);
            case PROMOTE -> add("MemberPromote", Map.of("member", id), Status.OK);
            case UPDATE -> add("MemberUpdate", Map.of("member", id, "peer-urls", urls), Status.OK);
            case KEEP_ONLY, CONVERT_TO_REPLICA -> {}
        }
    }

    /** Omits rejected changes: members that start together race, and the losers would look like intruders. */
    private void addAuthChange(byte[] body, Status status) throws InvalidProtocolBufferException {
        if (status.isOk() || AuditPolicy.outcome(status) == AuditEvent.Outcome.UNKNOWN) {
            AuthChange change = AuthChange.of(body);
            String method = change.label().replaceFirst("^Auth(?=User|Role)", "");
            add(method, AuditPolicy.target(change.parse(body)), status);
        }
    }

    private void add(String action, @Nullable Map<String, String> target, Status status) {
        if (target != null) {
            String error = Objects.requireNonNullElse(status.getDescription(), "");
            log.add(new AuditEvent(action, AuditEvent.Origin.SERVER, target, AuditPolicy.outcome(status), error));
        }
    }
}
