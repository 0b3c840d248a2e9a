/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package com.alipay.sofa.jraft.rpc;

import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import org.jspecify.annotations.NullMarked;

/**
 * Parses snapshot metadata, the only message that JRaft reads from a file here. The original loads all message classes
 * by name from a binary resource, which is slow and fails once the classes are relocated.
 */
@NullMarked
public final class ProtobufMsgFactory {
    private ProtobufMsgFactory() {}

    public static void load() {}

    public static Message newMessageByProtoClassName(String name, byte[] bytes) throws InvalidProtocolBufferException {
        if (!name.equals(LocalSnapshotPbMeta.getDescriptor().getFullName())) {
            throw new InvalidProtocolBufferException("unexpected message type " + name);
        }
        return LocalSnapshotPbMeta.parseFrom(bytes);
    }
}
