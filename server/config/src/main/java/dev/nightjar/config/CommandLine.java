/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Parses the command line by the rules of Go's {@code flag} package, on which scripts for etcd rely.
 *
 * <p>{@code -flag} and {@code --flag} are equivalent. A value follows {@code =} or is the next argument; boolean flags
 * take a value only after {@code =}. The last occurrence wins. Parsing stops at the first non-flag argument or after
 * {@code --}. Unset flags are taken from the {@link EnvironmentVariables}. A {@link ConfigFile} replaces both sources.
 */
public final class CommandLine {
    private static final String FILE_LOADED_MESSAGE =
            "loaded server configuration, other configuration command line flags and"
                    + " environment variables will be ignored if provided";

    /**
     * Flags whose values are redacted. The user flag accepts {@code user:password}, and the URL can contain credentials
     * until it has been validated, which an overridden one never is.
     */
    static final Set<String> SECRET_FLAGS = Set.of("discovery-password", "discovery-user", "backup-url");

    private final FlagValues values = new FlagValues();
    private @Nullable String positionalArgument;
    /** The result, if a flag ends parsing early. */
    private @Nullable StartRequest exit;

    private CommandLine() {}

    /** Parses and validates the arguments and the environment. Errors are reported in the result, not thrown. */
    public static StartRequest read(List<String> arguments, Map<String, String> environment) {
        CommandLine commandLine = new CommandLine();
        try {
            commandLine.parse(arguments);
        } catch (ConfigException e) {
            return new StartRequest.Malformed(e.getMessage());
        }
        if (commandLine.exit != null) {
            return commandLine.exit;
        }
        if (commandLine.positionalArgument != null) {
            return new StartRequest.Invalid(
                    List.of(failure("\"" + redactUrl(commandLine.positionalArgument) + "\" is not a valid flag")));
        }
        if (commandLine.values.get(Flags.VERSION)) {
            return new StartRequest.Version();
        }
        List<StartRequest.Notice> notices = new ArrayList<>();
        try {
            return resolve(commandLine.values, environment, notices);
        } catch (ConfigException e) {
            notices.add(failure(e.getMessage()));
            return new StartRequest.Invalid(List.copyOf(notices));
        }
    }

    /** Returns a copy of {@code arguments} in which secret values are replaced by {@code ***}. */
    public static List<String> redactSecrets(List<String> arguments) {
        List<String> redacted = new ArrayList<>(arguments.size());
        boolean secretFollows = false;
        for (String argument : arguments) {
            int equals = argument.indexOf('=');
            String name = (equals < 0 ? argument : argument.substring(0, equals)).replaceFirst("^--?", "");
            boolean secret = argument.startsWith("-") && SECRET_FLAGS.contains(name);
            if (secretFollows) {
                redacted.add("***");
            } else {
                redacted.add(secret && equals >= 0 ? argument.substring(0, equals) + "=***" : argument);
            }
            secretFollows = !secretFollows && secret && equals < 0;
        }
        return redacted;
    }

    /** Hides the user information of a URL in the text. It ends at the last {@code @}: a secret can contain slashes. */
    static String redactUrl(String text) {
        return text.replaceFirst("(?s)://.*@", "://***@");
    }

    /** Builds the configuration from the configuration file if there is one, otherwise from flags and environment. */
    private static StartRequest resolve(
            FlagValues flags, Map<String, String> environment, List<StartRequest.Notice> notices)
            throws ConfigException {
        String file = flags.get(Flags.CONFIG_FILE);
        if (file.isEmpty()) {
            file = EnvironmentVariables.valueOf(Flags.CONFIG_FILE, environment);
        }
        FlagValues values = flags;
        if (!file.isEmpty()) {
            values = ConfigFile.read(file, notices);
            notices.add(new StartRequest.Notice(LogLevel.INFO, FILE_LOADED_MESSAGE, Map.of("path", file)));
        } else if (!EnvironmentVariables.apply(environment, values, notices)) {
            return new StartRequest.Invalid(List.copyOf(notices));
        }
        try {
            var _ = LogLevel.parse(values.get(Flags.LOG_LEVEL));
        } catch (ConfigException e) {
            return new StartRequest.Panic(List.copyOf(notices), e.getMessage()); // etcd panics on an unknown log level
        }
        if (Boolean.parseBoolean(environment.get(ImageSwap.VARIABLE))) {
            new ImageSwap(Path.of("/"), Path.of("").toAbsolutePath(), environment).apply(values, notices);
        }
        ConfigReader reader = new ConfigReader(values);
        ServerConfig config = reader.read();
        notices.addAll(reader.warnings(config));
        return new StartRequest.Serve(config, List.copyOf(notices));
    }

    private static StartRequest.Notice failure(String error) {
        return StartRequest.Notice.warning("failed to verify flags", "error", error);
    }

    private void parse(List<String> arguments) throws ConfigException {
        int next = 0;
        while (next < arguments.size() && exit == null) {
            String argument = arguments.get(next);
            if (argument.length() < 2 || argument.charAt(0) != '-') {
                positionalArgument = argument;
                return;
            }
            next++;
            if (argument.equals("--")) {
                positionalArgument = next < arguments.size() ? arguments.get(next) : null;
                return;
            }
            next += flag(argument, next < arguments.size() ? arguments.get(next) : null);
        }
    }

    /** Parses one flag and returns the number of following arguments that it consumed. */
    private int flag(String argument, @Nullable String following) throws ConfigException {
        String body = argument.substring(argument.startsWith("--") ? 2 : 1);
        if (body.isEmpty() || body.startsWith("-") || body.startsWith("=")) {
            throw new ConfigException("bad flag syntax: " + redactUrl(argument));
        }
        int equals = body.indexOf('=');
        String name = equals < 0 ? body : body.substring(0, equals);
        Flag<?> flag = Flags.BY_NAME.get(name);
        if (flag == null) {
            if (name.equals("help") || name.equals("h")) {
                exit = new StartRequest.Help();
            } else if (!Flags.IGNORED.contains(name)) {
                exit = new StartRequest.UnknownFlag(name);
            }
            return 0;
        }
        if (flag.isBool()) {
            set(flag, equals < 0 ? "true" : body.substring(equals + 1), "invalid boolean value \"%s\" for -%s: %s");
            return 0;
        }
        String value = equals < 0 ? following : body.substring(equals + 1);
        if (value == null) {
            throw new ConfigException("flag needs an argument: -" + name);
        }
        set(flag, value, "invalid value \"%s\" for flag -%s: %s");
        return equals < 0 ? 1 : 0;
    }

    private void set(Flag<?> flag, String value, String errorFormat) throws ConfigException {
        try {
            values.set(flag, value);
        } catch (ConfigException e) {
            throw new ConfigException(errorFormat.formatted(value, flag.name(), e.getMessage()));
        }
    }
}
