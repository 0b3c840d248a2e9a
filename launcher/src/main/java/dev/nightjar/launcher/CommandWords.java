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
 * The words behind a command that works on files. Read as etcd's tools do: {@code --flag value} or {@code
 * --flag=value}, in any place. An immutable value.
 *
 * @param words those that are no flags
 * @param flags the others, by name
 */
record CommandWords(List<String> words, Map<String, String> flags) {
    private static final String HELP = "help";
    private static final Map<String, String> SHORT = Map.of("w", "write-out", "h", HELP);

    /**
     * Reads a command line, which may always ask for help.
     *
     * @param withValue flags that have a value
     * @param switches flags that may stand alone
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
}
