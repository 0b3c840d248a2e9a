/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import com.google.common.base.Throwables;
import dev.nightjar.NightjarException;
import dev.nightjar.cli.Terminal;
import dev.nightjar.cli.UsageErrors;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.EventLoops;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.connection.RpcErrors;
import io.grpc.StatusRuntimeException;
import io.netty.util.internal.logging.InternalLoggerFactory;
import io.netty.util.internal.logging.JdkLoggerFactory;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.Level;
import java.util.logging.Logger;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.RunLast;

/** Entry point of {@code nightjar ctl}: parses the command line, runs the command and maps failures to exit codes. */
public final class Ctl {

    /**
     * Loggers disabled because ctl reports connection failures itself. Strongly referenced so that their level is not
     * lost to GC.
     */
    private static final List<Logger> SILENCED_LOGGERS =
            List.of(Logger.getLogger("io.grpc"), Logger.getLogger("io.netty"));

    /** The capacity of a pipe on Linux. */
    private static final int OUTPUT_BUFFER_BYTES = 64 << 10;

    private Ctl() {}

    /** Runs one command and exits the JVM. */
    public static void main(String[] args) {
        System.exit(runInProcess(args));
    }

    /** Runs one command with the streams and the environment of the process, and prepares the JVM for its exit. */
    static int runInProcess(String[] args) {
        Locale.setDefault(Locale.ROOT);
        // SLF4J has no provider here, so Netty need not spend time looking for one.
        InternalLoggerFactory.setDefaultFactory(JdkLoggerFactory.INSTANCE);
        SILENCED_LOGGERS.forEach(logger -> logger.setLevel(Level.OFF));
        PrintStream out = new PrintStream(
                new BufferedOutputStream(new FileOutputStream(FileDescriptor.out), OUTPUT_BUFFER_BYTES),
                false,
                StandardCharsets.UTF_8);
        PrintStream err = Terminal.standardError();
        CompletableFuture<Integer> exitCode = new CompletableFuture<>();
        Console console = new Console(
                System.getenv(),
                System.in,
                out,
                err,
                System::nanoTime,
                pause -> LockSupport.parkNanos(pause.toNanos()),
                TerminalEcho::hideInput,
                action -> Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                    action.run();
                    Runtime.getRuntime().halt(exitCode.join()); // exit with the command's code, not the signal's
                })));
        try {
            int code = run(RawArguments.recover(args), console);
            EventLoops.shutdown();
            exitCode.complete(code);
        } finally {
            exitCode.complete(ExitCode.ERROR.code());
        }
        return exitCode.join();
    }

    /** Runs one command on the calling thread and returns its exit code. */
    public static int run(String[] args, Console console) {
        EnvironmentDefaults environment = new EnvironmentDefaults(console.environment());
        RunLast strategy = new RunLast();
        CommandContext context = new CommandContext(console);
        CommandLine line = RootCommand.parser(context, List.of(args))
                .setDefaultValueProvider(environment)
                .setOut(new PrintWriter(console.out(), true, StandardCharsets.UTF_8))
                .setErr(new PrintWriter(console.err(), true, StandardCharsets.UTF_8))
                .setParameterExceptionHandler((e, arguments) -> reportUsageError(e, console))
                .setExecutionExceptionHandler((e, command, result) -> failure(e, context, console))
                .setExecutionStrategy(result -> {
                    try {
                        environment.requireNoConflict(result);
                    } catch (CtlException e) {
                        return report(e, console);
                    }
                    return strategy.execute(result);
                });
        UsageErrors.rejectUnknownCommands(line);
        int code = line.execute(args);
        console.err().flush();
        if (console.out().checkError() && code == ExitCode.SUCCESS.code()) {
            return ExitCode.IO.code();
        }
        return code;
    }

    private static int reportUsageError(ParameterException e, Console console) {
        console.err().print(RootCommand.report(e));
        return ExitCode.ERROR.code();
    }

    private static int failure(Exception e, CommandContext context, Console console) throws Exception {
        CtlException failure = switch (e) {
            case CtlException ctlError -> ctlError;
            case InvalidPathException invalid ->
                CtlException.badArguments("invalid path \"" + invalid.getInput()
                        + "\": paths must be UTF-8, and need a locale such as C.UTF-8");
            case StatusRuntimeException error
            when Throwables.getRootCause(error) instanceof OutOfMemoryError ->
                new CtlException(
                        ExitCode.ERROR,
                        "the response does not fit into the memory of ctl; ask for fewer keys. Only get in key order"
                                + " reads a range of any size",
                        error);
            case StatusRuntimeException rpcError -> RpcErrors.failure(rpcError);
            case NightjarException error -> JavaClient.failure(error);
            default -> throw e;
        };
        int code = report(failure, console);
        if (failure.getCause() instanceof StatusRuntimeException cause
                && RpcErrors.isConnectTimeout(cause.getStatus())) {
            boolean tls = context.requiresTls() || context.endpoints().contains("https://");
            console.err()
                    .print("No connection to " + context.endpoints() + ": is a server running there"
                            + (tls
                                    ? ", and does this client trust its certificate?"
                                            + " If the server rejects the client's certificate, the server's log says why.\n"
                                    : "? If it uses TLS, prefix the endpoint with https://.\n"));
        }
        return code;
    }

    private static int report(CtlException failure, Console console) {
        if (!failure.text().isEmpty()) {
            console.err().print("Error: " + failure.text() + "\n");
        }
        return failure.code();
    }
}
