/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import com.google.protobuf.ByteString;
import dev.nightjar.AuthException;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.Subscription;
import dev.nightjar.cli.Platform;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.fs.FileErrors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code subscribe} command. */
@Command(
        name = "subscribe",
        description = {
            "Prints the state of keys, and then their changes until interrupted.",
            "Reconnects and resumes by itself. If the history that it needs has been compacted, it prints RESET and the state again.",
            "With PROGRAM, passes whole transactions to it as JSON lines on standard input, and repeats it until it succeeds.",
            "With --into, keeps a file for each key, and runs PROGRAM only after the files have changed."
        })
public final class SubscribeCommand extends CtlCommand {

    @Parameters(paramLabel = "[KEY...] [-- PROGRAM [ARGUMENT...]]", arity = "0..*")
    private List<String> arguments = new ArrayList<>();

    @Mixin
    private Selection selection = new Selection();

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

    @Option(
            names = "--state-file",
            paramLabel = "FILE",
            description = "Save the position in this file once changes have been handled, and resume from it.")
    private @Nullable Path stateFile;

    @Option(
            names = "--into",
            paramLabel = "DIR",
            description = "Keep this directory equal to the prefix, with a file for each key.")
    private @Nullable Path into;

    @Option(
            names = "--mode",
            paramLabel = "OCTAL",
            description = "Permissions of the files of --into, such as 0644. Default: 0600.")
    private @Nullable String mode;

    @Override
    protected void run(CommandContext context) {
        List<String> keys = arguments.subList(0, arguments.size() - countProgramWords());
        List<String> command = arguments.subList(keys.size(), arguments.size());
        Subscription subscription = subscription(keys);
        checkPaths(subscription);
        try {
            if (command.isEmpty() && into == null) {
                print(context, subscription);
            } else {
                runHook(context, subscription, keys, command);
            }
        } catch (IOException e) {
            if (into != null && e instanceof NoSuchFileException && !Files.exists(into.resolve(FileNames.PRIVATE))) {
                throw new CtlException(
                        ExitCode.IO,
                        into + " or its content is missing; a restart builds it again (" + FileErrors.describe(e) + ")",
                        e);
            }
            throw new CtlException(ExitCode.IO, FileErrors.describe(e), e);
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        } catch (AuthException e) {
            throw subscription.patterns().isEmpty()
                            || !String.valueOf(e.getMessage()).contains("permission denied")
                    ? e
                    : new CtlException(
                            ExitCode.ERROR,
                            e.getMessage()
                                    + "; a pattern needs read permission for all keys that start with the text before its first *",
                            e);
        } catch (InvalidRequestException e) {
            if (stateFile != null
                    && resumeToken.isEmpty()
                    && String.valueOf(e.getMessage()).contains("resume token")) {
                throw StateFile.unusable(stateFile, String.valueOf(e.getMessage()));
            }
            throw e;
        }
    }

    /** Picocli drops the separator, and treats all that follows it as positional arguments. */
    private int countProgramWords() {
        List<String> all = spec().commandLine().getParseResult().originalArgs();
        int separator = all.indexOf("--");
        if (separator == all.size() - 1) {
            throw CtlException.badArguments("-- must be followed by a program");
        }
        return separator < 0 ? 0 : Math.min(all.size() - separator - 1, arguments.size());
    }

    private Subscription subscription(List<String> keys) {
        try {
            Subscription subscription = selection.subscription(keys);
            return bookmarkInterval == null ? subscription : subscription.withBookmarkInterval(bookmarkInterval);
        } catch (IllegalArgumentException e) {
            throw CtlException.badArguments(String.valueOf(e.getMessage()));
        }
    }

    private void checkPaths(Subscription subscription) {
        if (Path.of("").equals(into) || Path.of("").equals(stateFile)) { // such as from an unset variable
            throw CtlException.badArguments("--into and --state-file need a non-empty path");
        }
        if (into == null && mode != null) {
            throw CtlException.badArguments("--mode needs --into");
        }
        if (into != null && (subscription.keysOnly() || !resumeToken.isEmpty())) {
            throw CtlException.badArguments("--into cannot be combined with --keys-only or --resume-token");
        }
        if (into != null && Platform.isWindows()) {
            throw new CtlException(ExitCode.UNSUPPORTED, "--into is not supported on Windows");
        }
    }

    private void print(CommandContext context, Subscription subscription) throws IOException {
        Printer printer = context.printer(Printer.Kind.SUBSCRIPTION);
        ConnectionOptions options = context.connectionOptions();
        try (StateFile state = stateFile == null ? null : StateFile.open(stateFile)) {
            var output = new PrintingSink(printer, bookmarkInterval != null, state);
            if (state != null) {
                context.console().onInterrupt().accept(output::stop);
            }
            String token = start(state).token();
            try (Feed feed = new Feed(options, subscription, output, context.console())) {
                feed.start(token, token);
                output.await();
            }
        }
    }

    private void runHook(CommandContext context, Subscription subscription, List<String> keys, List<String> command)
            throws IOException, InterruptedException {
        Console console = context.console();
        ByteString prefix = into == null ? ByteString.EMPTY : selection.directoryPrefix(keys);
        FileModes modes = FileModes.parse(Objects.requireNonNullElse(mode, "0600"));
        Program program = command.isEmpty() ? null : Program.find(command, console);
        ConnectionOptions options = context.connectionOptions();
        try (StateFile state = stateFile == null ? null : StateFile.open(stateFile);
                KeyDirectory directory = into == null ? null : KeyDirectory.open(into, prefix, modes, console);
                Hook hook = new Hook(program, state, directory, subscription.keysOnly(), console)) {
            console.onInterrupt().accept(hook::stop);
            hook.run(options, subscription, start(state));
        }
    }

    /** A saved position takes precedence, so that a service can be restarted with the same arguments. */
    private Position start(@Nullable StateFile state) {
        return state == null || state.isBlank() ? new Position(0, resumeToken) : state.position();
    }
}
