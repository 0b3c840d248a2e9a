/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.audit;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DowngradeRequest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MemberUpdateRequest;
import dev.nightjar.proto.etcdserverpb.MoveLeaderRequest;
import dev.nightjar.proto.v1.AddReplicaRequest;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import dev.nightjar.services.audit.AuditEvent.Outcome;
import dev.nightjar.state.ApiError;
import io.grpc.Status;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Decides which actions are audited, which parts of their requests are recorded, and what their errors mean. */
public final class AuditPolicy {
    /** The action of a login. */
    public static final String LOGIN = "Authenticate";

    /** The methods that are recorded whatever their result. Of all others, only denials are. */
    private static final Set<String> AUDITED = Set.of(
            LOGIN,
            "AuthEnable",
            "AuthDisable",
            "UserAdd",
            "UserDelete",
            "UserChangePassword",
            "UserGrantRole",
            "UserRevokeRole",
            "RoleAdd",
            "RoleDelete",
            "RoleGrantPermission",
            "RoleRevokePermission",
            "MemberAdd",
            "MemberRemove",
            "MemberUpdate",
            "MemberPromote",
            "AddReplica",
            "PromoteStandby",
            "MoveLeader",
            "Downgrade",
            "Alarm",
            "Compact",
            "Snapshot",
            "Defragment");

    /** Matched by text, because the lock and election services report all errors with code Unknown. */
    private static final Set<String> DENIALS = Set.of(
            ApiError.PERMISSION_DENIED.text(),
            ApiError.AUTH_FAILED.text(),
            ApiError.INVALID_AUTH_TOKEN.text(),
            ApiError.AUTH_OLD_REVISION.text(),
            ApiError.USER_EMPTY.text());

    /** The errors with code Unavailable that are reported before anything is proposed. */
    private static final Set<String> REFUSALS = Set.of(ApiError.NO_LEADER.text(), ApiError.UNHEALTHY_CLUSTER.text());

    private AuditPolicy() {}

    /** Returns whether the method with this name, without its service, is recorded even if it is not denied. */
    public static boolean isAudited(String action) {
        return AUDITED.contains(action);
    }

    /** Classifies the status of an action. */
    public static Outcome outcome(Status status) {
        String text = Objects.requireNonNullElse(status.getDescription(), "");
        if (DENIALS.contains(text)) {
            return Outcome.DENIED;
        }
        return switch (status.getCode()) {
            case OK -> Outcome.OK;
            case CANCELLED, DEADLINE_EXCEEDED, INTERNAL -> Outcome.UNKNOWN;
            case UNAVAILABLE -> REFUSALS.contains(text) ? Outcome.FAILED : Outcome.UNKNOWN;
            default -> text.equals(ApiError.TRANSFER_TIMEOUT.text()) ? Outcome.UNKNOWN : Outcome.FAILED;
        };
    }

    /**
     * Returns what a request of an audited method applies to, or null if it only reads. The texts are truncated,
     * because a call keeps them until it ends.
     */
    public static @Nullable Map<String, String> target(Message request) {
        Map<String, String> fields = pickFields(request);
        return fields == null ? null : AuditEvent.truncate(fields);
    }

    /** Fields are picked one by one, so that no secret is recorded by default. */
    private static @Nullable Map<String, String> pickFields(Message request) {
        return switch (request) {
            case AuthenticateRequest r -> Map.of("user", r.getName());
            case AuthUserAddRequest r -> Map.of("user", r.getName());
            case AuthUserDeleteRequest r -> Map.of("user", r.getName());
            case AuthUserChangePasswordRequest r -> Map.of("user", r.getName());
            case AuthUserGrantRoleRequest r -> Map.of("user", r.getUser(), "role", r.getRole());
            case AuthUserRevokeRoleRequest r -> Map.of("user", r.getName(), "role", r.getRole());
            case AuthRoleAddRequest r -> Map.of("role", r.getName());
            case AuthRoleDeleteRequest r -> Map.of("role", r.getRole());
            case AuthRoleGrantPermissionRequest r ->
                Map.of(
                        "role", r.getName(),
                        "permission", r.getPerm().getPermType().name(),
                        "key", key(r.getPerm().getKey()),
                        "range-end", key(r.getPerm().getRangeEnd()));
            case AuthRoleRevokePermissionRequest r ->
                Map.of("role", r.getRole(), "key", key(r.getKey()), "range-end", key(r.getRangeEnd()));
            case MemberAddRequest r ->
                Map.of("peer-urls", urls(r.getPeerURLsList()), "learner", String.valueOf(r.getIsLearner()));
            case AddReplicaRequest r -> Map.of("peer-urls", urls(r.getPeerUrlsList()));
            case PromoteStandbyRequest r -> Map.of("force", String.valueOf(r.getForce()));
            case MemberUpdateRequest r ->
                Map.of("member", Long.toHexString(r.getID()), "peer-urls", urls(r.getPeerURLsList()));
            case MemberRemoveRequest r -> Map.of("member", Long.toHexString(r.getID()));
            case MemberPromoteRequest r -> Map.of("member", Long.toHexString(r.getID()));
            case MoveLeaderRequest r -> Map.of("member", Long.toHexString(r.getTargetID()));
            case CompactionRequest r -> Map.of("revision", Long.toString(r.getRevision()));
            case AlarmRequest r ->
                r.getAction() == AlarmRequest.AlarmAction.GET
                        ? null
                        : Map.of(
                                "operation", r.getAction().name(),
                                "alarm", r.getAlarm().name(),
                                "member", Long.toHexString(r.getMemberID()));
            case DowngradeRequest r ->
                r.getAction() == DowngradeRequest.DowngradeAction.VALIDATE
                        ? null
                        : Map.of("operation", r.getAction().name(), "version", r.getVersion());
            default -> Map.of();
        };
    }

    /** Decodes no more than an event keeps; a character has at most four bytes. */
    private static String key(ByteString key) {
        return key.substring(0, Math.min(key.size(), 4 * (AuditEvent.MAX_TEXT_LENGTH + 1)))
                .toStringUtf8();
    }

    /** Omits everything up to the host of a URL that has credentials. */
    private static String urls(List<String> urls) {
        return urls.stream()
                .limit(AuditEvent.MAX_TEXT_LENGTH)
                .map(url -> url.substring(url.lastIndexOf('@') + 1))
                .collect(Collectors.joining(","));
    }
}
