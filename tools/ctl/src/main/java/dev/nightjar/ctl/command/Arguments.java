/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Validates and parses positional arguments and option values. Invalid input throws {@link CtlException}. */
public final class Arguments {

    private Arguments() {}

    /**
     * Checks the number of positional arguments and returns them.
     *
     * @param arguments null if there are none, as passed by picocli to command methods
     */
    public static List<String> require(@Nullable List<String> arguments, int min, int max, String errorMessage) {
        List<String> values = arguments == null ? List.of() : arguments;
        if (values.size() < min || values.size() > max) {
            throw CtlException.badArguments(errorMessage);
        }
        return values;
    }

    /** Returns the only positional argument. */
    public static String single(@Nullable List<String> arguments, String errorMessage) {
        return require(arguments, 1, 1, errorMessage).getFirst();
    }

    /** Parses {@code KEY [RANGE_END]} together with {@code --prefix} and {@code --from-key}. */
    public static KeyRange keyRange(String command, List<String> arguments, boolean prefix, boolean fromKey) {
        if (prefix && fromKey) {
            throw CtlException.badArguments("`--prefix` and `--from-key` cannot be set at the same time, choose one");
        }
        if (arguments.isEmpty() || arguments.size() > 2) {
            throw CtlException.badArguments(
                    command + " command needs one argument as key and an optional argument as range_end");
        }
        String key = arguments.getFirst();
        if (arguments.size() == 2) {
            if (prefix || fromKey) {
                throw CtlException.badArguments(
                        "too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
            }
            return KeyRange.between(key, arguments.getLast());
        }
        return prefix ? KeyRange.prefix(key) : fromKey ? KeyRange.from(key) : KeyRange.single(key);
    }

    /** Parses a signed hexadecimal lease ID. */
    public static long leaseId(String text) {
        try {
            return Long.parseLong(text, 16);
        } catch (NumberFormatException e) {
            throw new CtlException(ExitCode.BAD_ARGUMENTS, "bad lease ID \"" + text + "\", expecting ID in Hex", e);
        }
    }

    /** Parses an unsigned hexadecimal member ID. */
    public static long memberId(String text) {
        try {
            return Long.parseUnsignedLong(text, 16);
        } catch (NumberFormatException e) {
            throw new CtlException(ExitCode.BAD_ARGUMENTS, "bad member ID \"" + text + "\", expecting ID in Hex", e);
        }
    }

    /** Parses the value of {@code --consistency}. */
    public static boolean isLinearizable(String consistency) {
        return switch (consistency) {
            case "l" -> true;
            case "s" -> false;
            default -> throw new CtlException(ExitCode.UNSUPPORTED, "unknown consistency flag \"" + consistency + "\"");
        };
    }
}
