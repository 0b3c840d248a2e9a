/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.KeyRange;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The keys of {@code log}, {@code diff} and {@code revert}: one prefix, or single keys. A picocli mixin. */
final class KeyArguments {
    @Parameters(
            paramLabel = "KEY|PREFIX",
            arity = "0..*",
            description = "An argument that is empty or ends in / is a prefix. Any other is a single key.")
    private List<String> arguments = List.of();

    @Option(names = "--prefix", description = "Treat the argument as a prefix, even if it does not end in /.")
    private boolean prefix;

    @Option(names = "--keys", description = "Treat the arguments as single keys, even if they end in /.")
    private boolean keys;

    /** Returns the arguments that select a prefix, for a message. */
    static String describe(ByteString prefix) {
        return (looksLikePrefix(RawText.of(prefix)) ? "" : "--prefix ") + Quoted.of(prefix);
    }

    private static boolean looksLikePrefix(String argument) {
        return argument.isEmpty() || argument.endsWith("/");
    }

    /** Makes the absence of arguments select all keys. */
    void defaultToAllKeys() {
        if (arguments.isEmpty() && !keys) {
            arguments = List.of("");
        }
    }

    /** Returns null if the arguments are single keys. */
    @Nullable
    String prefix() {
        if (prefix && keys) {
            throw CtlException.badArguments("--prefix and --keys cannot be set at the same time");
        }
        if (keys || (!prefix && arguments.stream().noneMatch(KeyArguments::looksLikePrefix))) {
            return null;
        }
        if (arguments.size() != 1) {
            throw CtlException.badArguments("a prefix must be the only argument; for keys that end in /, pass --keys");
        }
        return arguments.getFirst();
    }

    /** Returns at least one range. The ranges are disjoint and in key order. */
    List<KeyRange> ranges() {
        String selected = prefix();
        if (selected != null) {
            return List.of(KeyRange.prefix(selected));
        }
        if (arguments.isEmpty() || arguments.contains("")) {
            throw CtlException.badArguments("the command needs one or more keys, none of them empty, or a prefix");
        }
        return arguments.stream()
                .map(KeyRange::single)
                .distinct()
                .sorted(Comparator.comparing(KeyRange::key, ByteString.unsignedLexicographicalComparator()))
                .toList();
    }

    /** Like {@link #rejectMistakenPrefix(Predicate)}, for the keys of two states. */
    void rejectMistakenPrefix(OldState old, RangeHistory history, Snapshot other) {
        if (old.snapshot().keys().size() == 0 && other.keys().size() == 0) {
            rejectMistakenPrefix(range ->
                    history.hasKeys(range, other.revision()) || old.history().hasKeys(range, old.revision()));
        }
    }

    /** Fails if the argument was only assumed to be a key, and there is no such key, but longer ones. */
    void rejectMistakenPrefix(Predicate<KeyRange> hasKeys) {
        if (keys || prefix() != null || arguments.size() != 1) {
            return;
        }
        KeyRange key = KeyRange.single(arguments.getFirst());
        if (!hasKeys.test(key) && hasKeys.test(KeyRange.prefix(arguments.getFirst()))) {
            throw CtlException.badArguments("there is no key " + Quoted.of(key.key())
                    + ", but longer keys start with it; pass --prefix to select those, or --keys for only this key");
        }
    }
}
