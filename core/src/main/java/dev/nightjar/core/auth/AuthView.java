/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.auth;

import com.google.protobuf.ByteString;
import dev.nightjar.api.authpb.Permission;
import dev.nightjar.api.authpb.Role;
import dev.nightjar.core.ApiError;
import java.util.List;
import java.util.NavigableSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Users, roles and what they may do, as they were after one change. Immutable, any thread; cheap enough for event
 * loops.
 *
 * <p>A check returns null if the caller may go on. While authentication is off, everybody may do everything. The errors
 * and their order are etcd's, since clients log in again after some of them:
 *
 * <pre>
 *   keys    anonymous, credentials older than the last change, no such user, not granted
 *   root    anonymous, no such user, not granted
 *   user    anonymous
 * </pre>
 */
public final class AuthView {
    private static final Logger LOG = LoggerFactory.getLogger(AuthView.class);

    /** Before the first change. */
    static final AuthView FRESH = new AuthView(false, 1, 0, NameTable.empty(), NameTable.empty());

    private final boolean enabled;
    private final long revision;
    private final long minTokenRevision;
    private final NameTable<AuthUser> users;
    private final NameTable<Role> roles;

    AuthView(boolean enabled, long revision, long minTokenRevision, NameTable<AuthUser> users, NameTable<Role> roles) {
        this.enabled = enabled;
        this.revision = revision;
        this.minTokenRevision = minTokenRevision;
        this.users = users;
        this.roles = roles;
    }

    /** Whether anything is checked. */
    public boolean enabled() {
        return enabled;
    }

    /** Whether user {@code root} exists. If it does, a member that is behind may not know yet that auth is on. */
    public boolean hasRootUser() {
        return users.get(AuthUser.ROOT) != null;
    }

    /** Counts the changes, from 1; not the revision of keys. */
    public long revision() {
        return revision;
    }

    /** A user with credentials that are good now. */
    public Caller caller(String user) {
        return new Caller(user, revision);
    }

    /** The caller of what the server does by itself, such as revoking leases that have run out. */
    public Caller server() {
        return caller(AuthUser.ROOT);
    }

    /** May the caller do this to a key, or to each key of a range? Key and end are taken as the API has them. */
    public @Nullable ApiError checkKeys(Caller caller, Access access, byte[] key, byte[] rangeEnd) {
        return checkKeys(caller, access, granted -> granted.cover(key, rangeEnd));
    }

    /** May the caller do this to each of some keys, in the order of their bytes? There may be a million. */
    @Nullable
    ApiError checkKeys(Caller caller, Access access, NavigableSet<byte[]> keys) {
        return checkKeys(caller, access, granted -> granted.cover(keys));
    }

    private @Nullable ApiError checkKeys(Caller caller, Access access, Predicate<KeyRanges> question) {
        if (!enabled) {
            return null;
        }
        if (caller.authRevision() == 0) {
            return ApiError.USER_EMPTY;
        }
        if (caller.authRevision() < revision) {
            LOG.atWarn()
                    .addKeyValue("current node auth revision", revision)
                    .addKeyValue("request auth revision", caller.authRevision())
                    .addKeyValue("error", ApiError.AUTH_OLD_REVISION.text())
                    .log("request auth revision is less than current node auth revision");
            return ApiError.AUTH_OLD_REVISION;
        }
        AuthUser user = users.get(caller.user());
        if (user == null) {
            LOG.atError().addKeyValue("user-name", caller.user()).log("cannot find a user for permission check");
        }
        return user != null && (user.isRoot() || question.test(user.may(access, roles)))
                ? null
                : ApiError.PERMISSION_DENIED;
    }

    /** Does the caller hold role {@code root}? */
    public @Nullable ApiError checkRoot(Caller caller) {
        if (!enabled) {
            return null;
        }
        if (caller.user().isEmpty()) {
            return ApiError.USER_EMPTY;
        }
        AuthUser user = users.get(caller.user());
        if (user == null) {
            return ApiError.USER_NOT_FOUND;
        }
        return user.isRoot() ? null : ApiError.PERMISSION_DENIED;
    }

    /** Did the caller log in at all? */
    public @Nullable ApiError checkUser(Caller caller) {
        return enabled && caller.user().isEmpty() ? ApiError.USER_EMPTY : null;
    }

    /**
     * Fails if the caller's token was issued before the user was created or deleted, got a new password or lost a role,
     * or before authentication was last disabled. Other changes leave a token valid for everything but keys, so that
     * an administrator can make several changes with one token.
     */
    public @Nullable ApiError checkNotRevoked(Caller caller) {
        if (!enabled || caller.user().isEmpty() || caller.authRevision() >= revision) {
            return null;
        }
        AuthUser user = users.get(caller.user());
        return user == null || caller.authRevision() < Math.max(minTokenRevision, user.minTokenRevision())
                ? ApiError.AUTH_OLD_REVISION
                : null;
    }

    /** Asked after a read that did not go through the log: was the caller checked against what holds now? */
    public @Nullable ApiError checkStillCurrent(Caller caller) {
        return enabled && caller.authRevision() != 0 && caller.authRevision() != revision
                ? ApiError.AUTH_OLD_REVISION
                : null;
    }

    /** Can a user whose password was right log in, now that the log has come to it? */
    public @Nullable ApiError checkLogin(String user) {
        if (!enabled) {
            return ApiError.AUTH_NOT_ENABLED;
        }
        return passwordHash(user) == null || isWithoutPassword(user) ? ApiError.AUTH_FAILED : null;
    }

    /** May the caller see this user, and is there one? If so, {@link #rolesOf} has the answer. */
    public @Nullable ApiError checkUserGet(Caller caller, String user) {
        ApiError error = caller.user().equals(user) ? null : checkRoot(caller);
        if (error != null) {
            return error;
        }
        return users.get(user) == null ? ApiError.USER_NOT_FOUND : null;
    }

    /** May the caller see this role, and is there one? If so, {@link #permissionsOf} has the answer. */
    public @Nullable ApiError checkRoleGet(Caller caller, String role) {
        ApiError error = rolesOf(caller.user()).contains(role) ? null : checkRoot(caller);
        if (error != null) {
            return error;
        }
        return roles.get(role) == null ? ApiError.ROLE_NOT_FOUND : null;
    }

    /** Names of all users, in the order of their bytes. */
    public List<String> users() {
        return users.names();
    }

    /** Names of all roles, in the order of their bytes. */
    public List<String> roles() {
        return roles.names();
    }

    /** Names of the user's roles, none if there is no such user. */
    public List<String> rolesOf(String user) {
        AuthUser found = users.get(user);
        return found == null ? List.of() : found.stored().getRolesList();
    }

    /** What the role is granted, none if there is no such role. Role {@code root} always shows the same. */
    public List<Permission> permissionsOf(String role) {
        Role found = roles.get(role);
        if (found == null) {
            return List.of();
        }
        return role.equals(AuthUser.ROOT)
                ? List.of(Permission.newBuilder()
                        .setPermType(Permission.Type.READWRITE)
                        .setRangeEnd(ByteString.copyFrom(new byte[1]))
                        .build())
                : found.getKeyPermissionList();
    }

    /** Everything, to be kept elsewhere. */
    public AuthContent content() {
        return new AuthContent(
                enabled, revision, users.values().stream().map(AuthUser::stored).toList(), roles.values());
    }

    /** Bcrypt hash of the user's password: empty if nobody can log in with one, null if there is no such user. */
    public byte @Nullable [] passwordHash(String user) {
        AuthUser found = users.get(user);
        return found == null ? null : found.stored().getPassword().toByteArray();
    }

    /** Whether the user was made to have no password, for certificates. */
    public boolean isWithoutPassword(String user) {
        AuthUser found = users.get(user);
        return found != null && found.stored().getOptions().getNoPassword();
    }
}
