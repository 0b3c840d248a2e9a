/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.server.config.ConfigException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The parsed arguments of a subcommand. As in etcd's tools, flags are written as {@code --flag value} or
 * {@code --flag=value} and can appear anywhere.
 *
 * @param positional the positional arguments
 * @param flags the flag values, by long name
 */
record CommandArguments(List<String> positional, Map<String, String> flags) {
    private static final String HELP = "help";
    private static final Map<String, String> SHORT_FLAGS = Map.of("w", "write-out", "h", HELP);

    /**
     * Parses the arguments. {@code --help} is always accepted.
     *
     * @param valueFlags the flags that require a value
     * @param booleanFlags the boolean flags
     */
    static CommandArguments parse(List<String> arguments, Set<String> valueFlags, Set<String> booleanFlags)
            throws ConfigException {
        List<String> positional = new ArrayList<>();
        Map<String, String> flags = new HashMap<>();
        for (int i = 0; i < arguments.size(); i++) {
            String argument = arguments.get(i);
            if (!argument.startsWith("-")) {
                positional.add(argument);
                continue;
            }
            int equals = argument.indexOf('=');
            String given = (equals < 0 ? argument : argument.substring(0, equals)).replaceFirst("^--?", "");
            String name = SHORT_FLAGS.getOrDefault(given, given);
            if (name.equals(HELP) || booleanFlags.contains(name)) {
                flags.put(name, equals < 0 ? "true" : argument.substring(equals + 1));
                continue;
            }
            if (!valueFlags.contains(name)) {
                throw new ConfigException("unknown flag: " + argument);
            }
            if (equals < 0 && ++i == arguments.size()) {
                throw new ConfigException("flag needs an argument: " + argument);
            }
            flags.put(name, equals < 0 ? arguments.get(i) : argument.substring(equals + 1));
        }
        return new CommandArguments(positional, flags);
    }

    boolean isHelp() {
        return isSet(HELP);
    }

    boolean isSet(String flag) {
        return value(flag, "false").equals("true");
    }

    String value(String flag, String defaultValue) {
        return flags.getOrDefault(flag, defaultValue);
    }

    /** Returns the value of {@code --write-out}, which must be one of {@code formats}; the first is the default. */
    String outputFormat(String... formats) throws ConfigException {
        String format = value("write-out", formats[0]);
        if (!List.of(formats).contains(format)) {
            throw new ConfigException(
                    "unknown output format \"" + format + "\"; expected one of " + String.join(", ", formats));
        }
        return format;
    }
}
