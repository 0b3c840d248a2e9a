/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.util.ArrayList;
import java.util.List;

/** Describes the server flags for help, suggestions and shell completion. */
public final class Usage {

    private static final int HELP_COLUMNS = 100;

    private Usage() {}

    /** Returns the names of all flags, without dashes. */
    public static List<String> flagNames() {
        return Flags.ALL.stream().map(Flag::name).toList();
    }

    /** Returns whether there is a flag of this name that needs no value. */
    public static boolean isBoolean(String name) {
        Flag<?> flag = Flags.BY_NAME.get(name);
        return flag != null && flag.isBool();
    }

    /** Returns all flags with their defaults and help texts. */
    public static String flags() {
        StringBuilder out = new StringBuilder();
        for (Flag.Section section : Flag.Section.values()) {
            out.append(section.title()).append(":\n\n");
            for (Flag<?> flag : Flags.in(section)) {
                out.append("  --").append(flag.name());
                if (!flag.defaultText().isEmpty()) {
                    out.append(" '").append(flag.defaultText()).append('\'');
                }
                out.append('\n');
                for (String line : wrap(flag.help())) {
                    out.append("    ").append(line).append('\n');
                }
            }
            out.append('\n');
        }
        return out.toString();
    }

    private static List<String> wrap(String text) {
        List<String> lines = new ArrayList<>();
        StringBuilder line = new StringBuilder();
        for (String word : text.split(" ", -1)) {
            if (!line.isEmpty() && line.length() + 1 + word.length() > HELP_COLUMNS) {
                lines.add(line.toString());
                line.setLength(0);
            }
            line.append(line.isEmpty() ? "" : " ").append(word);
        }
        lines.add(line.toString());
        return lines;
    }
}
