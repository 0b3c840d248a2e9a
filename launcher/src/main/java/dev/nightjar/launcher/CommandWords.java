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
 * @param words the positional arguments
 * @param flags the flag values, by long name
 */
record CommandWords(List<String> words, Map<String, String> flags) {
    private static final String HELP = "help";
    private static final Map<String, String> SHORT = Map.of("w", "write-out", "h", HELP);

    /**
     * Parses the arguments. {@code --help} is always accepted.
     *
     * @param withValue the flags that require a value
     * @param switches the boolean flags
     */
    static CommandWords read(List<String> arguments, Set<String> withValue, Set<String> switches)
            throws ConfigException {
        List<String> words = new ArrayList<>();
        Map<String, String> flags = new HashMap<>();
        for (int i = 0; i < arguments.size(); i++) {
            String word = arguments.get(i);
            if (!word.startsWith("-")) {
                words.add(word);
                continue;
            }
            int equals = word.indexOf('=');
            String given = (equals < 0 ? word : word.substring(0, equals)).replaceFirst("^--?", "");
            String name = SHORT.getOrDefault(given, given);
            if (name.equals(HELP) || switches.contains(name)) {
                flags.put(name, equals < 0 ? "true" : word.substring(equals + 1));
                continue;
            }
            if (!withValue.contains(name)) {
                throw new ConfigException("unknown flag: " + word);
            }
            if (equals < 0 && ++i == arguments.size()) {
                throw new ConfigException("flag needs an argument: " + word);
            }
            flags.put(name, equals < 0 ? arguments.get(i) : word.substring(equals + 1));
        }
        return new CommandWords(words, flags);
    }

    boolean help() {
        return has(HELP);
    }

    boolean has(String flag) {
        return value(flag, "false").equals("true");
    }

    String value(String flag, String otherwise) {
        return flags.getOrDefault(flag, otherwise);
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
