/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.protobuf.Message;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.Iterator;

/** The {@code protobuf} format: the serialized response without framing. */
final class ProtobufPrinter extends Printer {

    ProtobufPrinter(Output output) {
        super(output);
    }

    @Override
    void print(Message response) {
        output.raw(response.toByteString());
        output.flush();
    }

    /** Protobuf messages are merged by concatenation. */
    @Override
    public void range(RangeResponse summary, Iterator<KeyValue> kvs) {
        output.raw(summary.toBuilder().clearMore().clearCount().build().toByteString());
        kvs.forEachRemaining(
                kv -> output.raw(RangeResponse.newBuilder().addKvs(kv).build().toByteString()));
        print(summary.toBuilder().clearHeader().build());
    }
}
