/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.backup;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.api.authpb.Role;
import dev.nightjar.api.authpb.User;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.auth.AuthContent;
import dev.nightjar.core.bbolt.Database;
import dev.nightjar.core.bbolt.MalformedDatabaseException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Users, roles and settings of a database of etcd. Stateless. */
final class AuthBuckets {

    private AuthBuckets() {}

    static AuthContent read(Database database) throws IOException {
        boolean[] enabled = {false};
        long[] revision = {1};
        database.read(BucketNames.AUTH, (key, value) -> {
            byte[] bytes = EtcdMeta.bytes(BucketNames.AUTH, value);
            String name = new String(key, StandardCharsets.UTF_8);
            if (name.equals(BucketNames.AUTH_ENABLED)) {
                enabled[0] = bytes.length == 1 && bytes[0] == 1;
            } else if (name.equals(BucketNames.AUTH_REVISION) && bytes.length == Long.BYTES) {
                revision[0] = Math.max(1, ByteBuffer.wrap(bytes).getLong());
            }
        });
        return new AuthContent(
                enabled[0],
                revision[0],
                all(database, BucketNames.AUTH_USERS, User.parser()),
                all(database, BucketNames.AUTH_ROLES, Role.parser()));
    }

    private static <T extends Message> List<T> all(Database database, String bucket, Parser<T> parser) throws IOException {
        List<T> all = new ArrayList<>();
        database.read(bucket, (name, value) -> {
            try {
                all.add(ProtoParser.parse(parser, EtcdMeta.bytes(bucket, value)));
            } catch (InvalidProtocolBufferException e) {
                throw new MalformedDatabaseException(
                        "the file is damaged: \"" + new String(name, StandardCharsets.UTF_8) + "\" in bucket \""
                                + bucket + "\" cannot be read",
                        e);
            }
        });
        return all;
    }
}
