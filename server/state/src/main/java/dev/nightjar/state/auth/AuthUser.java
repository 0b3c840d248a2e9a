/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeyRangeSet;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A stored user and the key ranges that its roles grant.
 *
 * <p>Thread-safe. The ranges are computed lazily after any role changes; racing threads compute the same result.
 */
final class AuthUser {
    /** The name of the superuser and of the role that grants everything. */
    static final String ROOT = "root";

    private final User stored;
    private final long minTokenRevision;
    private final boolean root;
    private volatile @Nullable Grants grants;

    /** The ranges computed for one version of the role table. */
    private record Grants(NameTable<Role> roles, KeyRangeSet read, KeyRangeSet write) {}

    AuthUser(User stored, long minTokenRevision) {
        this.stored = stored;
        this.minTokenRevision = minTokenRevision;
        this.root = stored.getRolesList().contains(ROOT);
    }

    User stored() {
        return stored;
    }

    /** The user's tokens issued before this auth revision are revoked. */
    long minTokenRevision() {
        return minTokenRevision;
    }

    boolean isRoot() {
        return root;
    }

    /** Returns the keys that the user can access under the given role table. */
    KeyRangeSet grantedRanges(Access access, NameTable<Role> roles) {
        Grants cached = grants;
        if (cached == null || cached.roles != roles) {
            cached = new Grants(roles, computeRanges(Access.READ, roles), computeRanges(Access.WRITE, roles));
            grants = cached;
        }
        return access == Access.READ ? cached.read : cached.write;
    }

    private KeyRangeSet computeRanges(Access access, NameTable<Role> roles) {
        Permission.Type exactType = access == Access.READ ? Permission.Type.READ : Permission.Type.WRITE;
        List<Permission> granted = new ArrayList<>();
        for (String name : stored.getRolesList()) {
            Role role = roles.get(name);
            if (role != null) {
                for (Permission permission : role.getKeyPermissionList()) {
                    if (permission.getPermType() == exactType
                            || permission.getPermType() == Permission.Type.READWRITE) {
                        granted.add(permission);
                    }
                }
            }
        }
        return union(granted);
    }

    /** Ignores grants without any key, which only data imported from etcd can have. */
    static KeyRangeSet union(List<Permission> grants) {
        return KeyRangeSet.of(grants.stream()
                .filter(grant ->
                        !grant.getKey().isEmpty() || !grant.getRangeEnd().isEmpty())
                .map(AuthUser::range)
                .filter(Objects::nonNull)
                .toList());
    }

    /** Returns the range of a grant, or null if it is empty. */
    static @Nullable KeyRange range(Permission grant) {
        return KeyRange.of(grant.getKey().toByteArray(), grant.getRangeEnd().toByteArray());
    }
}
