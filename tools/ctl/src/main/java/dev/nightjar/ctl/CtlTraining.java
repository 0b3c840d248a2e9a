/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import dev.nightjar.ctl.connection.ExitCode;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs the common commands in one JVM, so that the client's AOT cache has their classes and lambdas. Run by
 * {@code build-support/train}. Every command loads all classes of the cache at startup, so rare commands are left out.
 */
final class CtlTraining {

    private static final List<String> COMMANDS = List.of(
            "version",
            "put trained once",
            "get trained",
            "get trained --prefix --write-out=json",
            "del trained",
            "lease grant 60",
            "member list --write-out=table",
            "endpoint health",
            "endpoint status");

    private CtlTraining() {}

    /** @param arguments the file for a snapshot, followed by the global options of all commands */
    public static void main(String[] arguments) {
        List<String> options = List.of(arguments).subList(1, arguments.length);
        for (String command : COMMANDS) {
            run(options, command.split(" ", -1));
        }
        run(options, "snapshot", "save", arguments[0]);
    }

    private static void run(List<String> options, String... command) {
        List<String> line = new ArrayList<>(options);
        line.addAll(List.of(command));
        int code = Ctl.runInProcess(line.toArray(String[]::new));
        if (code != ExitCode.SUCCESS.code()) {
            throw new IllegalStateException(line + " failed with exit code " + code);
        }
    }
}
