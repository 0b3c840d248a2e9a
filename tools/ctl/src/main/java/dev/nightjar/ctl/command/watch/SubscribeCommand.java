/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.UnavailableException;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.connection.KeyRange;
import dev.nightjar.ctl.print.Formats;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.v1.Changes;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code subscribe} command. */
@Command(
        name = "subscribe",
        description = {
            "Prints the state of keys, and then their changes until interrupted.",
            "Reconnects and resumes by itself. If the history that it needs has been compacted, it prints RESET and the state again."
        })
public final class SubscribeCommand extends CtlCommand {

    /** The value of {@code --prefix} without an argument. No real argument can contain a NUL. */
    private static final String NO_ARGUMENT = "\0";

    private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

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
            description =
                    "Resume after the response that had this token. Tokens are printed with -w json and -w fields.")
    private String resumeToken = "";

    @Option(
            names = "--bookmark-interval",
            paramLabel = "TIME",
            description = "Print the current revision whenever nothing has changed for this long (10ms to 1h).")
    private @Nullable Duration bookmarkInterval;

    @Override
    protected void run(CommandContext context) {
        Printer printer = context.printer(Printer.Kind.SUBSCRIPTION);
        Subscription subscription = subscription();
        Console console = context.console();
        var lost = new AtomicBoolean();
        Consumer<Boolean> notices = connected -> {
            if (lost.getAndSet(!connected) == connected) {
                console.err()
                        .print(connected ? "subscription connected\n" : "subscription interrupted; reconnecting\n");
                console.err().flush();
            }
        };
        try (JavaClient client = new JavaClient(context.connectionOptions(), notices)) {
            while (true) {
                Output output = new Output(printer);
                client.store().subscribe(subscription).subscribe(output);
                RuntimeException error = output.error.join();
                if (!(error instanceof UnavailableException) || output.started) {
                    throw error;
                }
                if (!lost.getAndSet(true)) {
                    console.err().print("subscription failed (" + error.getMessage() + "); retrying\n");
                    console.err().flush();
                }
                console.pause().accept(RETRY_DELAY);
            }
        }
    }

    private Subscription subscription() {
        try {
            Subscription defaults = Subscription.of(ranges().stream()
                    .map(range ->
                            new dev.nightjar.KeyRange(JavaClient.bytes(range.key()), JavaClient.bytes(range.end())))
                    .toList());
            Duration interval = Objects.requireNonNullElse(bookmarkInterval, defaults.bookmarkInterval());
            return new Subscription(
                    defaults.ranges(), List.of(), keysOnly, prevKv, resumeToken, interval, false, false);
        } catch (IllegalArgumentException e) {
            throw CtlException.badArguments(String.valueOf(e.getMessage()));
        }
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

    private static SubscribeResponse.Builder response(SubscriptionMessage message) {
        SubscribeResponse.Builder response = SubscribeResponse.newBuilder()
                .setResumeRevision(message.resumeRevision().orElse(0))
                .setResumeToken(message.resumeToken());
        switch (message) {
            case SubscriptionMessage.Reset reset ->
                response.getResetBuilder()
                        .setReason(Reset.Reason.valueOf(reset.reason().name()));
            case SubscriptionMessage.SnapshotChunk chunk ->
                chunk.entries().forEach(entry -> response.getSnapshotBuilder().addKvs(message(entry)));
            case SubscriptionMessage.Synced _ -> response.getSyncedBuilder();
            case SubscriptionMessage.Bookmark _ -> response.getBookmarkBuilder();
            case SubscriptionMessage.Changes changes -> {
                Changes.Builder events = response.getChangesBuilder();
                for (var event : changes.events()) {
                    var added = events.addEventsBuilder()
                            .setType(Event.Type.valueOf(event.type().name()))
                            .setKv(message(event.entry()));
                    event.previous().ifPresent(previous -> added.setPrevKv(message(previous)));
                }
            }
        }
        return response;
    }

    private static KeyValue message(dev.nightjar.KeyValue entry) {
        return Formats.convert(JavaClient.message(entry), KeyValue.parser());
    }

    /** Prints the messages. While the output blocks, no further ones are read. */
    private final class Output implements Flow.Subscriber<SubscriptionMessage> {
        private final CompletableFuture<RuntimeException> error = new CompletableFuture<>();
        private final Printer printer;
        private volatile boolean started;

        Output(Printer printer) {
            this.printer = printer;
        }

        @Override
        public void onSubscribe(Flow.Subscription subscription) {
            subscription.request(Long.MAX_VALUE);
        }

        @Override
        public void onNext(SubscriptionMessage message) {
            started = true;
            try {
                if (!error.isDone()
                        && (bookmarkInterval != null || !(message instanceof SubscriptionMessage.Bookmark))) {
                    printer.subscription(response(message).build());
                }
            } catch (RuntimeException e) { // such as a closed pipe
                error.complete(e);
            }
        }

        @Override
        public void onError(Throwable failure) {
            error.complete((RuntimeException) failure);
        }

        @Override
        public void onComplete() {}
    }
}
