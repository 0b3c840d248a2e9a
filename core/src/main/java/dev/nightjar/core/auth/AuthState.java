/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.authpb.Role;
import dev.nightjar.api.authpb.User;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.mvcc.rows.Row;
import dev.nightjar.core.mvcc.rows.RowTypes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * The tables behind the {@link AuthView}, each entry a row of the store. Apply thread, inside a batch; {@link #view}
 * may be called from any thread. What is put or removed is seen from the next {@link #publish} on.
 */
final class AuthState {
    private static final byte[] SETTINGS_ID = {};

    private final MvccStore store;
    private NameTable<AuthUser> users = NameTable.empty();
    private NameTable<Role> roles = NameTable.empty();

    /** Tokens from before this auth revision are revoked for all users. */
    private long minTokenRevision;

    private volatile AuthView view = AuthView.FRESH;

    AuthState(MvccStore store) {
        this.store = store;
        reload();
    }

    void reload() {
        users = table(RowTypes.USER, body -> new AuthUser(ProtoParser.parse(User.parser(), body)));
        roles = table(RowTypes.ROLE, body -> ProtoParser.parse(Role.parser(), body));
        List<Row> settings = store.rows(RowTypes.AUTH_SETTINGS);
        NameTable<Long> revoked =
                table(RowTypes.MIN_TOKEN_REVISION, body -> ByteBuffer.wrap(body).getLong());
        users = users.map(user -> {
            Long revision = revoked.get(user.stored().getName().toStringUtf8());
            return revision == null ? user : new AuthUser(user.stored(), revision);
        });
        if (settings.isEmpty()) {
            minTokenRevision = 0;
            view = AuthView.FRESH;
        } else {
            ByteBuffer body = ByteBuffer.wrap(settings.getFirst().body());
            boolean enabled = body.get() != 0;
            long revision = body.getLong();
            // Earlier versions did not record revocations, so any older token may have been revoked.
            minTokenRevision = body.hasRemaining() ? body.getLong() : revision;
            view = new AuthView(enabled, revision, minTokenRevision, users, roles);
        }
    }

    private interface Parser<T> {
        T parse(byte[] body) throws InvalidProtocolBufferException;
    }

    private <T> NameTable<T> table(int type, Parser<T> parser) {
        List<String> names = new ArrayList<>();
        List<T> values = new ArrayList<>();
        try {
            for (Row row : store.rows(type)) {
                names.add(new String(row.id(), UTF_8));
                values.add(parser.parse(row.body()));
            }
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("the store holds a user or a role that cannot be read", e);
        }
        return NameTable.ofSorted(names, values);
    }

    AuthView view() {
        return view;
    }

    NameTable<AuthUser> users() {
        return users;
    }

    NameTable<Role> roles() {
        return roles;
    }

    /** Stores a user, whose tokens stay valid. */
    void put(User user) {
        String name = user.getName().toStringUtf8();
        AuthUser before = users.get(name);
        users = users.with(name, write(user, before == null ? 0 : before.minTokenRevision()));
    }

    /** Stores a user and revokes the tokens issued for that name so far. */
    void putAndRevokeTokens(User user) {
        users = users.with(user.getName().toStringUtf8(), writeAndRevokeTokens(user));
    }

    /** Revokes the tokens of all users from before an auth revision. */
    void revokeTokensBefore(long revision) {
        minTokenRevision = revision;
    }

    void put(Role role) {
        store.putRow(RowTypes.ROLE, role.getName().toByteArray(), role.toByteArray());
        roles = roles.with(role.getName().toStringUtf8(), role);
    }

    void removeUser(String name) {
        store.removeRow(RowTypes.USER, name.getBytes(UTF_8));
        store.removeRow(RowTypes.MIN_TOKEN_REVISION, name.getBytes(UTF_8));
        users = users.without(name);
    }

    void removeRole(String name) {
        store.removeRow(RowTypes.ROLE, name.getBytes(UTF_8));
        roles = roles.without(name);
    }

    /** Changes users and revokes their tokens; one for whom the same comes back is left alone. */
    void changeUsers(UnaryOperator<User> change) {
        users = users.map(user -> {
            User changed = change.apply(user.stored());
            return changed.equals(user.stored()) ? user : writeAndRevokeTokens(changed);
        });
    }

    private AuthUser writeAndRevokeTokens(User user) {
        long next = view.revision() + 1;
        byte[] body = ByteBuffer.allocate(Long.BYTES).putLong(next).array();
        store.putRow(RowTypes.MIN_TOKEN_REVISION, user.getName().toByteArray(), body);
        return write(user, next);
    }

    private AuthUser write(User user, long minUserTokenRevision) {
        store.putRow(RowTypes.USER, user.getName().toByteArray(), user.toByteArray());
        return new AuthUser(user, minUserTokenRevision);
    }

    /** Shows the tables as they are, under the next revision. */
    void publish() {
        publish(view.enabled(), view.revision() + 1);
    }

    void publish(boolean enabled, long revision) {
        ByteBuffer body = ByteBuffer.allocate(1 + 2 * Long.BYTES);
        body.put((byte) (enabled ? 1 : 0)).putLong(revision).putLong(minTokenRevision);
        store.putRow(RowTypes.AUTH_SETTINGS, SETTINGS_ID, body.array());
        view = new AuthView(enabled, revision, minTokenRevision, users, roles);
    }
}
