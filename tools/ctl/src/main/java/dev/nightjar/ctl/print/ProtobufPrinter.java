/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.protobuf.Message;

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
}
