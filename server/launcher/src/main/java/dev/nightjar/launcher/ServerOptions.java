/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.config.Usage;
import java.util.LinkedHashMap;
import java.util.Map;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Declares the server flags as picocli options. They have no description, so the help of a command omits them. */
final class ServerOptions {
    private ServerOptions() {}

    /** Adds the server flags that the command does not declare itself. */
    static void addTo(CommandSpec command) {
        for (String name : Usage.flagNames()) {
            if (command.findOption("--" + name) == null) {
                command.addOption(OptionSpec.builder("--" + name)
                        .type(Usage.isBoolean(name) ? boolean.class : String.class)
                        .userObject(name)
                        .build());
            }
        }
    }

    /** Returns the values of the server flags on the command line, by name without dashes. */
    static Map<String, String> matched(CommandSpec command) {
        Map<String, String> flags = new LinkedHashMap<>();
        for (OptionSpec option : command.commandLine().getParseResult().matchedOptions()) {
            if (option.userObject() instanceof String name) {
                Object value = option.getValue();
                flags.put(name, value.toString());
            }
        }
        return flags;
    }
}
