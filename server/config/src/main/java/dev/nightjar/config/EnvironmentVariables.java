/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * Reads flag values from environment variables.
 *
 * <p>A variable is named {@code ETCD_} or {@code NIGHTJAR_} followed by the flag name in upper case with underscores;
 * {@code NIGHTJAR_} takes precedence. Setting a flag both on the command line and in the environment is an error.
 * Unknown variables with these prefixes cause a warning, which omits their values because they may be secrets.
 */
final class EnvironmentVariables {
    private static final List<String> PREFIXES = List.of("ETCD_", "NIGHTJAR_");

    /** The data directory if nothing else sets one. The script of a source checkout passes it. */
    static final String DEFAULT_DATA_DIR = "NIGHTJAR_DEFAULT_DATA_DIR";

    /** Used by the start scripts and the image, so they are not reported as unrecognized. */
    private static final Set<String> SCRIPT_VARIABLES = Set.of(
            "NIGHTJAR_JAVA_OPTS", "NIGHTJAR_HEAP_PERCENT", "NIGHTJAR_JDK_MIRROR", DEFAULT_DATA_DIR, ImageSwap.VARIABLE);

    private static final String CONFLICT_MESSAGE =
            "conflicting environment variable is shadowed by corresponding command-line"
                    + " flag (either unset environment variable or disable flag))";

    private EnvironmentVariables() {}

    /**
     * Adds the values from the environment to {@code values}.
     *
     * @param notices receives the messages to log
     * @return false if a variable conflicts with a command-line flag; the last notice names it
     */
    static boolean apply(
            Map<String, String> environment, FlagValues values, Suggester suggester, List<StartRequest.Notice> notices)
            throws ConfigException {
        Set<Flag<?>> onCommandLine = values.explicitFlags();
        Map<String, String> remaining = new TreeMap<>(environment);
        remaining.keySet().removeAll(SCRIPT_VARIABLES);
        remaining.keySet().removeIf(name -> PREFIXES.stream().noneMatch(name::startsWith));
        for (String prefix : PREFIXES) {
            for (Flag<?> flag : Flags.ALL) {
                String variable = flag.variable(prefix);
                String value = remaining.getOrDefault(variable, "");
                if (value.isEmpty()) {
                    continue;
                }
                if (!isSettable(flag)) {
                    notices.add(new StartRequest.Notice(
                            LogLevel.WARN,
                            "cannot set special environment variable",
                            Map.of("key", variable, "value", value)));
                } else if (onCommandLine.contains(flag)) {
                    notices.add(new StartRequest.Notice(
                            LogLevel.FATAL, CONFLICT_MESSAGE, Map.of("environment-variable", variable)));
                    return false;
                } else {
                    set(flag, variable, value, values);
                    notices.add(usedNotice(
                            variable,
                            CommandLine.SECRET_FLAGS.contains(flag.name()) ? "***" : CommandLine.redactUrl(value)));
                }
                remaining.remove(variable);
            }
        }
        remaining.keySet().forEach(variable -> notices.add(unrecognizedNotice(variable, suggester)));
        return true;
    }

    /** Returns the flag's value in the environment, or an empty string if it is unset. */
    static String valueOf(Flag<?> flag, Map<String, String> environment) {
        String value = "";
        for (String prefix : PREFIXES) {
            String candidate = environment.getOrDefault(flag.variable(prefix), "");
            value = candidate.isEmpty() ? value : candidate;
        }
        return value;
    }

    /** Returns the variables that give a password for root, as {@code ETCD_ROOT_PASSWORD} does in Bitnami's image. */
    static List<String> rootPasswords(Map<String, String> environment) {
        return PREFIXES.stream()
                .map(prefix -> prefix + "ROOT_PASSWORD")
                .filter(variable -> !environment.getOrDefault(variable, "").isEmpty())
                .toList();
    }

    static boolean isSettable(Flag<?> flag) {
        return !flag.equals(Flags.VERSION);
    }

    private static void set(Flag<?> flag, String variable, String value, FlagValues values) throws ConfigException {
        try {
            values.set(flag, value);
        } catch (ConfigException e) {
            throw new ConfigException("invalid value \"" + value + "\" for " + variable + ": " + e.getMessage());
        }
    }

    private static StartRequest.Notice unrecognizedNotice(String variable, Suggester suggester) {
        Map<String, String> fields = new LinkedHashMap<>();
        fields.put("environment-variable", variable);
        String prefix = variable.substring(0, variable.indexOf('_') + 1);
        List<String> known =
                Flags.ALL.stream().map(flag -> flag.variable(prefix)).toList();
        String advice = RemovedFlags.adviceForVariable(variable);
        if (advice == null && !known.contains(variable)) { // a known variable is empty
            advice = suggester.advice(variable, known);
        }
        if (advice != null) {
            fields.put("remedy", advice);
        }
        return new StartRequest.Notice(LogLevel.WARN, "unrecognized environment variable", fields);
    }

    private static StartRequest.Notice usedNotice(String variable, String value) {
        Map<String, String> fields = new LinkedHashMap<>();
        fields.put("variable-name", variable);
        fields.put("variable-value", value);
        return new StartRequest.Notice(LogLevel.INFO, "recognized and used environment variable", fields);
    }
}
