/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.auth;

import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthGrpc.AuthBlockingStub;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import io.grpc.StatusRuntimeException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code auth} commands. */
@Command(name = "auth", description = "Authentication commands.")
public final class AuthCommand extends CommandGroup {

    private static final String ROOT = "root";
    private static final String ROLE_MISSING = "etcdserver: root user does not have root role";
    private static final String ROLE_EXISTS = "etcdserver: role name already exists";

    @Command(
            name = "enable",
            description = "Enables authentication. The root user must exist and is granted the root role if necessary.")
    void enable(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments) {
        Arguments.require(arguments, 0, 0, "auth enable command does not accept any arguments");
        try (Connection connection = context().connect()) {
            try {
                enable(connection);
            } catch (StatusRuntimeException e) {
                rethrowUnless(e, ROLE_MISSING);
                grantRootRole(connection.auth());
                enable(connection);
            }
        }
        context().console().out().print("Authentication Enabled\n");
    }

    @Command(name = "disable", description = "Disables authentication. Users and roles are kept.")
    void disable(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments) {
        Arguments.require(arguments, 0, 0, "auth disable command does not accept any arguments");
        try (Connection connection = context().connect()) {
            var _ = connection.auth().authDisable(AuthDisableRequest.getDefaultInstance());
        }
        context().console().out().print("Authentication Disabled\n");
    }

    @Command(name = "status", description = "Prints whether authentication is enabled.")
    void status(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments) {
        Arguments.require(arguments, 0, 0, "auth status command does not accept any arguments");
        Printer printer = context().printer(Printer.Kind.USER);
        try (Connection connection = context().connect()) {
            printer.authStatus(connection.auth().authStatus(AuthStatusRequest.getDefaultInstance()));
        }
    }

    private static void enable(Connection connection) {
        var _ = connection.auth().authEnable(AuthEnableRequest.getDefaultInstance());
    }

    /** Grants the root role to the root user, creating the role if necessary. */
    private static void grantRootRole(AuthBlockingStub auth) {
        try {
            var _ = auth.roleAdd(AuthRoleAddRequest.newBuilder().setName(ROOT).build());
        } catch (StatusRuntimeException e) {
            rethrowUnless(e, ROLE_EXISTS);
        }
        var _ = auth.userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                .setUser(ROOT)
                .setRole(ROOT)
                .build());
    }

    private static void rethrowUnless(StatusRuntimeException e, String arguments) {
        if (!arguments.equals(e.getStatus().getDescription())) {
            throw e;
        }
    }
}
