/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.auth;

import com.google.protobuf.Message;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.AuthGrpc.AuthBlockingStub;
import java.util.function.Function;

/** Base class of the {@code user} and {@code role} command groups. */
abstract class AuthCommandGroup extends CommandGroup {

    /** Returns the printer. Call this first so that an unsupported format fails before any side effect. */
    final Printer printer() {
        return context().printer(Printer.Kind.ROLE);
    }

    /**
     * Sends one mutating Auth request and prints the result.
     *
     * @param confirmation the confirmation for the simple format, as {@link RawText}
     */
    final void mutate(Printer printer, String confirmation, Function<AuthBlockingStub, Message> call) {
        try (Connection connection = context().connect()) {
            printer.authChange(RawText.bytes(confirmation), call.apply(connection.auth()));
        }
    }
}
