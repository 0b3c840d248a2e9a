/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.api.v1.SubscribeRequest;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.KeyRange;
import dev.nightjar.ctl.client.RawText;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.print.Printer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code subscribe} command. */
@Command(
        name = "subscribe",
        description = {
            "Prints the state of keys, and then their changes until interrupted.",
            "Reconnects and resumes by itself. If the history that it needs has been compacted, it prints RESET and the state again. Needs a Nightjar server."
        })
public final class SubscribeCommand extends CtlCommand {

    /** The value of {@code --prefix} without an argument. No real argument can contain a NUL. */
    private static final String NO_ARGUMENT = "\0";

    private static final Duration MIN_BOOKMARK_INTERVAL = Duration.ofMillis(10);
    private static final Duration MAX_BOOKMARK_INTERVAL = Duration.ofHours(1);

    @Parameters(paramLabel = "[KEY...]", arity = "0..*")
    private List<String> keys = new ArrayList<>();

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

    @Option(names = "--keys-only", description = "Omit the values.")
    private boolean keysOnly;

    @Option(names = "--prev-kv", description = "Print the previous key-value pair.")
    private boolean prevKv;

    @Option(
            names = "--resume-token",
            paramLabel = "TOKEN",
            description = "Continue after the response with this token, which -w json and -w fields print.")
    private String resumeToken = "";

    @Option(
            names = "--bookmark-interval",
            paramLabel = "TIME",
            description = "Print the current revision after this time without changes, from 10ms to 1h.")
    private @Nullable Duration bookmarkInterval;

    @Override
    protected void run(CommandContext context) {
        Printer printer = context.printer(Printer.Kind.SUBSCRIPTION);
        SubscriptionCursor cursor = new SubscriptionCursor(request());
        new SubscribeRunner(context.connectionOptions(), cursor, context.console()).run(response -> {
            if (!response.hasBookmark() || bookmarkInterval != null) {
                printer.subscription(response);
            }
        });
    }

    private SubscribeRequest request() {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder()
                .setKeysOnly(keysOnly)
                .setPrevKv(prevKv)
                .setResumeToken(resumeToken);
        if (bookmarkInterval != null) {
            if (bookmarkInterval.compareTo(MIN_BOOKMARK_INTERVAL) < 0
                    || bookmarkInterval.compareTo(MAX_BOOKMARK_INTERVAL) > 0) {
                throw CtlException.badArguments("--bookmark-interval must be from 10ms to 1h");
            }
            request.setBookmarkIntervalMs(bookmarkInterval.toMillis());
        }
        ranges().forEach(range -> request.addRangesBuilder().setKey(range.key()).setRangeEnd(range.end()));
        return request.build();
    }

    private List<KeyRange> ranges() {
        boolean keysArePrefixes = prefixes.contains(NO_ARGUMENT);
        List<KeyRange> ranges = new ArrayList<>();
        keys.forEach(key -> ranges.add(keysArePrefixes ? KeyRange.prefix(key) : KeyRange.single(key)));
        prefixes.stream()
                .filter(prefix -> !prefix.equals(NO_ARGUMENT))
                .map(KeyRange::prefix)
                .forEach(ranges::add);
        for (int i = 0; i < bounds.size(); i += 2) {
            KeyRange from = KeyRange.from(bounds.get(i));
            String end = bounds.get(i + 1);
            ranges.add(end.isEmpty() ? from : new KeyRange(from.key(), RawText.bytes(end)));
        }
        if (ranges.isEmpty() || ranges.stream().anyMatch(range -> range.key().isEmpty())) {
            throw CtlException.badArguments(
                    "subscribe needs a non-empty KEY, --prefix or --range; --prefix '' selects all keys");
        }
        return ranges;
    }
}
