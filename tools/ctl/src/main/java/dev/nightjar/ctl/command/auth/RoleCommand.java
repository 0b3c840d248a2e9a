/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.auth;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.Formats;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleListRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleRevokePermissionRequest;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code role} commands. */
@Command(name = "role", description = "Role commands.")
public final class RoleCommand extends AuthCommandGroup {

    @Command(name = "add", description = "Adds a role without permissions.")
    void add(@Parameters(paramLabel = "NAME", arity = "0..*") @Nullable List<String> arguments) {
        String name = Arguments.single(arguments, "role add command requires role name as its argument");
        mutate(
                printer(),
                "Role " + name + " created",
                auth -> auth.roleAdd(
                        AuthRoleAddRequest.newBuilder().setName(name).build()));
    }

    @Command(name = "delete", description = "Deletes a role and revokes it from all users.")
    void delete(@Parameters(paramLabel = "NAME", arity = "0..*") @Nullable List<String> arguments) {
        String name = Arguments.single(arguments, "role delete command requires role name as its argument");
        mutate(
                printer(),
                "Role " + name + " deleted",
                auth -> auth.roleDelete(
                        AuthRoleDeleteRequest.newBuilder().setRole(name).build()));
    }

    @Command(name = "get", description = "Prints the permissions of a role.")
    void get(@Parameters(paramLabel = "NAME", arity = "0..*") @Nullable List<String> arguments) {
        String name = Arguments.single(arguments, "role get command requires role name as its argument");
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            AuthRoleGetRequest request =
                    AuthRoleGetRequest.newBuilder().setRole(name).build();
            printer.roleGet(name, connection.auth().roleGet(request));
        }
    }

    @Command(name = "list", description = "Lists all roles.")
    void list(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> arguments) {
        Arguments.require(arguments, 0, 0, "role list command requires no arguments");
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            printer.roleList(connection.auth().roleList(AuthRoleListRequest.getDefaultInstance()));
        }
    }

    @Command(name = "grant-permission", description = "Grants a role access to a key or the range [KEY, RANGE_END).")
    void grantPermission(
            @Parameters(paramLabel = "NAME read|write|readwrite KEY [RANGE_END]", arity = "0..*") @Nullable
                    List<String> arguments,
            @Option(names = "--prefix", description = "Grant access to keys with the prefix KEY.") boolean prefix,
            @Option(names = "--from-key", description = "Grant access to keys greater than or equal to KEY.")
                    boolean fromKey) {
        List<String> values = Arguments.require(
                arguments,
                3,
                Integer.MAX_VALUE,
                "role grant command requires role name, permission type, and key [endkey] as its argument");
        Permission.Type type = type(values.get(1));
        KeyRange keys = keys(values.subList(2, values.size()), prefix, fromKey);
        AuthRoleGrantPermissionRequest request = AuthRoleGrantPermissionRequest.newBuilder()
                .setName(values.getFirst())
                .setPerm(Permission.newBuilder()
                        .setPermType(type)
                        .setKey(keys.key())
                        .setRangeEnd(keys.end()))
                .build();
        mutate(printer(), "Role " + values.getFirst() + " updated", auth -> auth.roleGrantPermission(request));
    }

    @Command(name = "revoke-permission", description = "Revokes the permission for exactly this key or range.")
    void revokePermission(
            @Parameters(paramLabel = "NAME KEY [RANGE_END]", arity = "0..*") @Nullable List<String> arguments,
            @Option(names = "--prefix", description = "Revoke a permission granted with --prefix.") boolean prefix,
            @Option(names = "--from-key", description = "Revoke a permission granted with --from-key.")
                    boolean fromKey) {
        List<String> values = Arguments.require(
                arguments,
                2,
                Integer.MAX_VALUE,
                "role revoke-permission command requires role name and key [endkey] as its argument");
        KeyRange keys = keys(values.subList(1, values.size()), prefix, fromKey);
        AuthRoleRevokePermissionRequest request = AuthRoleRevokePermissionRequest.newBuilder()
                .setRole(values.getFirst())
                .setKey(keys.key())
                .setRangeEnd(keys.end())
                .build();
        String subject = keys.end().isEmpty()
                ? "key " + values.get(1)
                : "range " + RawText.of(Formats.keyRange(RawText.bytes(values.get(1)), keys.end()));
        mutate(
                printer(),
                "Permission of " + subject + " is revoked from role " + values.getFirst(),
                auth -> auth.roleRevokePermission(request));
    }

    private static Permission.Type type(String name) {
        return switch (name.toLowerCase(Locale.ROOT)) {
            case "read" -> Permission.Type.READ;
            case "write" -> Permission.Type.WRITE;
            case "readwrite" -> Permission.Type.READWRITE;
            default -> throw CtlException.badArguments("invalid permission type: " + name);
        };
    }

    /** Parses {@code KEY [RANGE_END]}. Further arguments are ignored, as in etcdctl. */
    private static KeyRange keys(List<String> arguments, boolean prefix, boolean fromKey) {
        if (prefix && fromKey) {
            throw CtlException.badArguments("--from-key and --prefix flags are mutually exclusive");
        }
        if (arguments.size() > 1 && (prefix || fromKey)) {
            throw CtlException.badArguments(
                    "unexpected endkey argument with " + (prefix ? "--prefix" : "--from-key") + " flag");
        }
        String key = arguments.getFirst();
        KeyRange range = prefix ? KeyRange.prefix(key) : KeyRange.from(key);
        if (prefix || fromKey) {
            return range;
        }
        return new KeyRange(range.key(), arguments.size() > 1 ? RawText.bytes(arguments.get(1)) : ByteString.EMPTY);
    }
}
