/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import java.io.IOException;

/**
 * Rejects peer messages that would be expensive to parse, in one pass over the wire format.
 *
 * <p>This is stricter than what is applied to clients, because members are the only senders and they never repeat a
 * singular field. JRaft's generated code copies a singular message each time it occurs again, which is quadratic. Its
 * messages are not recursive and have no packed fields.
 */
final class PeerMessageLimits {
    /** Limit on the known fields at all depths. JRaft sends up to 1,024 entries of about five fields in a message. */
    static final int MAX_FIELDS = 65_536;

    private final CodedInputStream in;
    private int fields;

    private PeerMessageLimits(CodedInputStream in) {
        this.in = in;
    }

    static void check(Descriptor type, CodedInputStream in) throws InvalidProtocolBufferException {
        try {
            new PeerMessageLimits(in).checkMessage(type);
        } catch (InvalidProtocolBufferException e) {
            throw e;
        } catch (IOException e) {
            throw new InvalidProtocolBufferException(e);
        }
    }

    private void checkMessage(Descriptor type) throws IOException {
        long seenFields = 0;
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
            if (field == null || WireFormat.getTagWireType(tag) != field.getLiteType().getWireType()) {
                skip(tag);
                continue;
            }
            long bit = 1L << field.getIndex();
            if (!field.isRepeated() && (seenFields & bit) != 0) {
                throw new InvalidProtocolBufferException("message repeats the field " + field.getFullName());
            }
            seenFields |= bit;
            if (++fields > MAX_FIELDS) {
                throw new InvalidProtocolBufferException("message has more than " + MAX_FIELDS + " fields");
            }
            if (field.getType() == FieldDescriptor.Type.MESSAGE) {
                int outerLimit = in.pushLimit(in.readRawVarint32());
                checkMessage(field.getMessageType());
                in.popLimit(outerLimit);
            } else {
                skip(tag);
            }
        }
    }

    private void skip(int tag) throws IOException {
        if (!in.skipField(tag)) {
            throw new InvalidProtocolBufferException("end-group tag without a start-group tag");
        }
    }
}
