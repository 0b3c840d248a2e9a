/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.nightjar.Subscription;
import dev.nightjar.base.KeyPattern;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.connection.KeyRange;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The flags that select what a subscription delivers. A picocli mixin. */
final class Selection {

    /** The value of {@code --prefix} without an argument. No real argument can contain a NUL. */
    private static final String NO_ARGUMENT = "\0";

    @Option(
            names = "--prefix",
            paramLabel = "PREFIX",
            arity = "0..1",
            fallbackValue = NO_ARGUMENT,
            description = "Subscribe to keys with this prefix; repeatable. Without a value, each KEY is a prefix.")
    private List<String> prefixes = new ArrayList<>();

    @Option(
            names = "--range",
            paramLabel = "START END",
            hideParamSyntax = true,
            arity = "2",
            description = "Subscribe to keys from START up to but excluding END; repeatable.")
    private List<String> bounds = new ArrayList<>();

    @Option(
            names = "--match",
            paramLabel = "PATTERN",
            description = "Subscribe to keys that match; repeatable. * matches within one segment between slashes,"
                    + " and ** any number of segments. Quote the pattern for the shell.")
    private List<String> patterns = new ArrayList<>();

    @Option(names = "--keys-only", description = "Omit the values.")
    private boolean keysOnly;

    @Option(names = "--prev-kv", description = "Include the previous key-value pair.")
    private boolean prevKv;

    /**
     * Returns the subscription to these flags and the KEY arguments.
     *
     * @throws IllegalArgumentException if it exceeds a limit
     */
    Subscription subscription(List<String> keys) {
        patterns.forEach(Selection::parse);
        Subscription subscription = Subscription.of(
                ranges(keys).stream().map(JavaClient::keyRange).toList(),
                patterns.stream()
                        .map(pattern -> JavaClient.bytes(RawText.bytes(pattern)))
                        .toList());
        if (keysOnly) {
            subscription = subscription.withKeysOnly();
        }
        return prevKv ? subscription.withPrevious() : subscription;
    }

    /** Returns the part of every selected key that {@code --into} removes: the only literal prefix, up to its last slash. */
    ByteString directoryPrefix(List<String> keys) {
        List<ByteString> all = Stream.concat(
                        Stream.concat(keys.stream(), namedPrefixes()).map(RawText::bytes),
                        patterns.stream()
                                .map(pattern ->
                                        ByteString.copyFrom(parse(pattern).literal(0))))
                .toList();
        if (all.size() != 1 || !bounds.isEmpty()) {
            throw CtlException.badArguments("--into needs exactly one --prefix, --match or KEY");
        }
        ByteString prefix = all.getFirst();
        return prefix.substring(0, prefix.toString(StandardCharsets.ISO_8859_1).lastIndexOf('/') + 1);
    }

    @CanIgnoreReturnValue
    private static KeyPattern parse(String pattern) {
        ByteString text = RawText.bytes(pattern);
        try {
            return KeyPattern.parse(new byte[0], text.toByteArray());
        } catch (IllegalArgumentException e) {
            throw CtlException.badArguments("--match '" + pattern + "': " + e.getMessage());
        }
    }

    private Stream<String> namedPrefixes() {
        return prefixes.stream().filter(prefix -> !prefix.equals(NO_ARGUMENT));
    }

    private List<KeyRange> ranges(List<String> keys) {
        boolean keysArePrefixes = prefixes.contains(NO_ARGUMENT);
        List<KeyRange> ranges = new ArrayList<>();
        keys.forEach(key -> ranges.add(keysArePrefixes ? KeyRange.prefix(key) : KeyRange.single(key)));
        namedPrefixes().map(KeyRange::prefix).forEach(ranges::add);
        for (int i = 0; i < bounds.size(); i += 2) {
            KeyRange from = KeyRange.from(bounds.get(i));
            String end = bounds.get(i + 1);
            ranges.add(end.isEmpty() ? from : new KeyRange(from.key(), RawText.bytes(end)));
        }
        if ((ranges.isEmpty() && patterns.isEmpty())
                || ranges.stream().anyMatch(range -> range.key().isEmpty())) {
            throw CtlException.badArguments(
                    "subscribe needs a non-empty KEY, --prefix, --match or --range; --prefix '' selects all keys");
        }
        return ranges;
    }
}
