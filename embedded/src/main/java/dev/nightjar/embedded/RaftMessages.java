/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;

/**
 * Replaces JRaft's {@code ProtobufMsgFactory} in the shaded jar. The original loads classes by the names in the
 * resource {@code /raft.desc}, which relocation cannot rewrite and which a host's own JRaft has too.
 */
public final class RaftMessages {
    private RaftMessages() {}

    /** Called by JRaft; there is nothing to load. */
    public static void load() {}

    /** Called by JRaft to read a file. With Nightjar's storage, the only such file is a snapshot's metadata. */
    public static Message newMessageByProtoClassName(String name, byte[] bytes) throws InvalidProtocolBufferException {
        if (!name.equals(LocalSnapshotPbMeta.getDescriptor().getFullName())) {
            throw new InvalidProtocolBufferException("unexpected message type " + name);
        }
        return LocalSnapshotPbMeta.parseFrom(bytes);
    }
}
