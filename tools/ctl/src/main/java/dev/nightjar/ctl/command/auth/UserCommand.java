/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.auth;

import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.PasswordReader;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.authpb.UserAddOptions;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserRevokeRoleRequest;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code user} commands. */
@Command(name = "user", description = "User commands.")
public final class UserCommand extends AuthCommandGroup {

    @Command(name = "add", description = "Adds a user. Prompts for the password if it is omitted.")
    void add(
            @Parameters(paramLabel = "NAME[:PASSWORD]", arity = "0..*") @Nullable List<String> arguments,
            @Option(
                            names = "--interactive",
                            arity = "0..1",
                            defaultValue = "true",
                            fallbackValue = "true",
                            paramLabel = "true|false",
                            description = "If false, read the password from standard input without prompting.")
                    boolean interactive,
            @Option(
                            names = "--new-user-password",
                            defaultValue = "",
                            paramLabel = "PASSWORD",
                            description = "The password of the new user.")
                    String password,
            @Option(
                            names = "--no-password",
                            description = "Create a user that can authenticate only with a client certificate.")
                    boolean noPassword) {
        String name = Arguments.single(arguments, "user add command requires user name as its argument");
        Printer printer = printer();
        AuthUserAddRequest.Builder request = AuthUserAddRequest.newBuilder()
                .setOptions(UserAddOptions.newBuilder().setNoPassword(noPassword));
        int colon = name.indexOf(':');
        if (noPassword || !password.isEmpty()) {
            request.setName(name).setPassword(noPassword ? "" : password);
        } else if (colon < 0) {
            request.setName(name).setPassword(newPassword(name, interactive));
        } else if (colon == 0) {
            throw CtlException.badArguments("empty user name is not allowed");
        } else {
            request.setName(name.substring(0, colon)).setPassword(name.substring(colon + 1));
        }
        mutate(printer, "User " + request.getName() + " created", auth -> auth.userAdd(request.build()));
    }

    @Command(name = "delete", description = "Deletes a user.")
    void delete(@Parameters(paramLabel = "NAME", arity = "0..*") @Nullable List<String> arguments) {
        String name = Arguments.single(arguments, "user delete command requires user name as its argument");
        mutate(
                printer(),
                "User " + name + " deleted",
                auth -> auth.userDelete(
                        AuthUserDeleteRequest.newBuilder().setName(name).build()));
    }

    @Command(name = "get", description = "Prints the roles of a user.")
    void get(
            @Parameters(paramLabel = "NAME", arity = "0..*") @Nullable List<String> arguments,
            @Option(names = "--detail", description = "Print the permissions of each role.") boolean detail) {
        String name = Arguments.single(arguments, "user get command requires user name as its argument");
        AuthUserGetRequest request =
                AuthUserGetRequest.newBuilder().setName(name).build();
        if (detail) {
            getDetail(request);
            return;
        }
        Printer printer = context().printer(Printer.Kind.USER);
        try (Connection connection = context().connect()) {
            printer.userGet(name, connection.auth().userGet(request));
        }
    }

    private void getDetail(AuthUserGetRequest user) {
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            List<String> roles = connection.auth().userGet(user).getRolesList();
            context().console().out().print("User: " + user.getName() + "\n");
            for (String role : roles) {
                context().console().out().print("\n");
                AuthRoleGetRequest request =
                        AuthRoleGetRequest.newBuilder().setRole(role).build();
                printer.roleGet(role, connection.auth().roleGet(request));
            }
        }
    }

    @Command(name = "list", description = "Lists all users.")
    void list(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments) {
        Arguments.require(arguments, 0, 0, "user list command requires no arguments");
        Printer printer = context().printer(Printer.Kind.USER);
        try (Connection connection = context().connect()) {
            printer.userList(connection.auth().userList(AuthUserListRequest.getDefaultInstance()));
        }
    }

    @Command(name = "passwd", description = "Changes the password of a user.")
    void changePassword(
            @Parameters(paramLabel = "NAME", arity = "0..*") @Nullable List<String> arguments,
            @Option(
                            names = "--interactive",
                            arity = "0..1",
                            defaultValue = "true",
                            fallbackValue = "true",
                            paramLabel = "true|false",
                            description = "If false, read the password from standard input without prompting.")
                    boolean interactive) {
        String name = Arguments.single(arguments, "user passwd command requires user name as its argument");
        Printer printer = printer();
        AuthUserChangePasswordRequest request = AuthUserChangePasswordRequest.newBuilder()
                .setName(name)
                .setPassword(newPassword(name, interactive))
                .build();
        mutate(printer, "Password updated", auth -> auth.userChangePassword(request));
    }

    @Command(name = "grant-role", description = "Grants a role to a user.")
    void grantRole(@Parameters(paramLabel = "NAME ROLE", arity = "0..*") @Nullable List<String> arguments) {
        List<String> names = Arguments.require(
                arguments, 2, 2, "user grant command requires user name and role name as its argument");
        mutate(
                printer(),
                "Role " + names.getLast() + " is granted to user " + names.getFirst(),
                auth -> auth.userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                        .setUser(names.getFirst())
                        .setRole(names.getLast())
                        .build()));
    }

    @Command(name = "revoke-role", description = "Revokes a role from a user.")
    void revokeRole(@Parameters(paramLabel = "NAME ROLE", arity = "0..*") @Nullable List<String> arguments) {
        List<String> names =
                Arguments.require(arguments, 2, 2, "user revoke-role requires user name and role name as its argument");
        mutate(
                printer(),
                "Role " + names.getLast() + " is revoked from user " + names.getFirst(),
                auth -> auth.userRevokeRole(AuthUserRevokeRoleRequest.newBuilder()
                        .setName(names.getFirst())
                        .setRole(names.getLast())
                        .build()));
    }

    private String newPassword(String user, boolean interactive) {
        PasswordReader passwords = new PasswordReader(context().console());
        return interactive ? passwords.promptForNew(user) : passwords.readNew();
    }
}
