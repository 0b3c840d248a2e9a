/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Credentials.Token;
import dev.nightjar.ctl.connection.CallSettings;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.ConnectionOptions.Tls;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.print.Output;
import dev.nightjar.ctl.print.OutputFormat;
import dev.nightjar.ctl.print.Printer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.ScopeType;

/**
 * The global options and the services derived from them: console, printers and connections. A picocli mixin of the root
 * command.
 */
public final class CommandContext {

    /** The mixin name under which the root command must declare its context. */
    public static final String MIXIN_NAME = "context";

    private final Console console;

    @Option(
            names = "--endpoints",
            split = ",",
            scope = ScopeType.INHERIT,
            paramLabel = "LIST",
            description = "Comma-separated endpoints: host:port, http://host:port or https://host:port."
                    + " Default: ${DEFAULT-VALUE}.",
            defaultValue = "127.0.0.1:2379")
    private List<String> endpoints = List.of();

    @Option(
            names = "--dial-timeout",
            scope = ScopeType.INHERIT,
            paramLabel = "TIME",
            description = "Timeout for each connection attempt. Default: ${DEFAULT-VALUE}.",
            defaultValue = "2s")
    private Duration dialTimeout = Duration.ZERO;

    @Option(
            names = "--command-timeout",
            scope = ScopeType.INHERIT,
            paramLabel = "TIME",
            description = "Timeout for each request; does not apply to watch. Default: ${DEFAULT-VALUE}.",
            defaultValue = "5s")
    private Duration commandTimeout = Duration.ZERO;

    @Option(
            names = "--keepalive-time",
            scope = ScopeType.INHERIT,
            paramLabel = "TIME",
            description = "Idle time before a keepalive ping; at least 10s. Default: ${DEFAULT-VALUE}.",
            defaultValue = "10s")
    private Duration keepAliveTime = Duration.ZERO;

    @Option(
            names = "--keepalive-timeout",
            scope = ScopeType.INHERIT,
            paramLabel = "TIME",
            description = "Timeout for a keepalive ping. Default: ${DEFAULT-VALUE}.",
            defaultValue = "6s")
    private Duration keepAliveTimeout = Duration.ZERO;

    @Option(
            names = "--user",
            scope = ScopeType.INHERIT,
            paramLabel = "NAME[:PASSWORD]",
            description = "User for authentication. Prompts for the password if it is omitted.")
    private @Nullable String user;

    @Option(
            names = "--password",
            scope = ScopeType.INHERIT,
            paramLabel = "PASSWORD",
            description = "Password for authentication. If set, --user is the user name only.")
    private @Nullable String password;

    @Option(
            names = "--auth-jwt-token",
            scope = ScopeType.INHERIT,
            paramLabel = "TOKEN",
            defaultValue = "",
            description = "JWT to use instead of a user name and password.")
    private String token = "";

    @Option(
            names = "--cacert",
            scope = ScopeType.INHERIT,
            paramLabel = "FILE",
            description = "CA bundle for verifying server certificates.")
    private @Nullable Path trustedCertificates;

    @Option(names = "--cert", scope = ScopeType.INHERIT, paramLabel = "FILE", description = "Client TLS certificate.")
    private @Nullable Path certificate;

    @Option(names = "--key", scope = ScopeType.INHERIT, paramLabel = "FILE", description = "Client TLS private key.")
    private @Nullable Path key;

    @Option(
            names = "--insecure-skip-tls-verify",
            scope = ScopeType.INHERIT,
            description = "Skip server certificate verification. For testing only.")
    private boolean trustAll;

    @Option(
            names = "--insecure-transport",
            scope = ScopeType.INHERIT,
            defaultValue = "true",
            fallbackValue = "true",
            description = "If set to false, endpoints without a scheme use TLS even without other TLS flags.")
    private boolean insecureTransport = true;

    @Option(
            names = "--max-request-bytes",
            scope = ScopeType.INHERIT,
            paramLabel = "N",
            description = "Maximum size of a request, in bytes. Default: the server's limit applies.")
    private int maxRequestBytes;

    @Option(
            names = "--max-recv-bytes",
            scope = ScopeType.INHERIT,
            paramLabel = "N",
            description = "Maximum size of a response, in bytes. Default: no limit.")
    private int maxResponseBytes;

    @Option(names = "--debug", scope = ScopeType.INHERIT, description = "Print each call on standard error.")
    private boolean debug;

    @Option(
            names = {"-w", "--write-out"},
            scope = ScopeType.INHERIT,
            paramLabel = "FORMAT",
            completionCandidates = OutputFormat.Names.class,
            description = "Output format: simple, fields, json, protobuf or table. Default: ${DEFAULT-VALUE}.",
            defaultValue = "simple")
    private String writeOut = "simple";

    @Option(names = "--hex", scope = ScopeType.INHERIT, description = "Print keys, values and IDs in hexadecimal.")
    private boolean hex;

    public CommandContext(Console console) {
        this.console = console;
    }

    public Console console() {
        return console;
    }

    public boolean hex() {
        return hex;
    }

    /** Returns {@code --max-recv-bytes}, which is 0 unless it is set. */
    public int maxResponseBytes() {
        return maxResponseBytes;
    }

    /** Returns {@code --max-request-bytes}, which is 0 unless it is set. */
    public int maxRequestBytes() {
        return maxRequestBytes;
    }

    public OutputFormat format() {
        return OutputFormat.of(writeOut);
    }

    public Output output() {
        return new Output(console.out(), console.err());
    }

    /**
     * Returns a printer for the format selected by {@code --write-out}. Call this before sending a request, so that an
     * unsupported format fails without side effects.
     *
     * @throws CtlException if the format does not support this kind of response
     */
    public Printer printer(Printer.Kind kind) {
        return format().printer(kind, output(), hex);
    }

    /** Returns the unparsed value of {@code --endpoints}. */
    public String endpoints() {
        return String.join(",", endpoints);
    }

    /** Returns whether {@code --insecure-transport=false} is set. */
    public boolean requiresTls() {
        return !insecureTransport;
    }

    /** Opens a connection that fails over across all endpoints. */
    public Connection connect() {
        return Connection.open(connectionOptions());
    }

    /** Like {@link #connect}, for a command whose standard output is a file that a password prompt would damage. */
    public Connection connectPromptingOnStandardError() {
        return Connection.open(connectionOptions(new PasswordReader(console, console.err())));
    }

    /**
     * Opens a connection for a command that reads standard input after {@link #connectionOptions()}. Only a login shows
     * that the first line was a password, and not a part of the command's input.
     */
    public Connection connectForInput(ConnectionOptions options) {
        Connection connection = Connection.open(options);
        if (promptsForPassword() && !connection.isLoggedIn()) {
            connection.close();
            throw CtlException.badArguments("the first line of the input was read as the user's password, but it is"
                    + " empty or authentication is not enabled; omit the user, or set ETCDCTL_PASSWORD");
        }
        return connection;
    }

    /** Returns whether {@link #connectionOptions()} would read a password from standard input. */
    public boolean promptsForPassword() {
        return token.isEmpty() && password == null && user != null && !user.isEmpty() && !user.contains(":");
    }

    /** Returns the connection options, prompting for the password if {@code --user} has none. */
    public ConnectionOptions connectionOptions() {
        return connectionOptions(new PasswordReader(console));
    }

    private ConnectionOptions connectionOptions(PasswordReader passwords) {
        return connectionOptions(
                Endpoint.parseAll(endpoints),
                new Tls(trustedCertificates, certificate, key, trustAll, !insecureTransport),
                token.isEmpty() ? passwords.credentials(user, password, "Password: ") : new Token(token));
    }

    /** Returns options with the global timeouts, for a cluster other than that of {@code --endpoints}. */
    public ConnectionOptions connectionOptions(List<Endpoint> cluster, Tls tls, @Nullable Credentials credentials) {
        if (maxRequestBytes < 0 || maxResponseBytes < 0) {
            throw CtlException.badArguments("--max-request-bytes and --max-recv-bytes must not be negative");
        }
        var calls = new CallSettings(maxRequestBytes, maxResponseBytes, debug ? console::notice : null);
        return new ConnectionOptions(
                cluster, dialTimeout, commandTimeout, keepAliveTime, keepAliveTimeout, tls, credentials, calls);
    }
}
