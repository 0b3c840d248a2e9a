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
 * {@code --}. Unset flags are taken from the {@link EnvironmentVariables}. A {@link ConfigFile} is a third
 * source, which must not contradict the others.
 */
public final class CommandLine {
    /**
     * Flags whose values are redacted. The user flag accepts {@code user:password}, and the URL can contain credentials
     * until it has been validated, which an overridden one never is.
     */
    static final Set<String> SECRET_FLAGS = Set.of("discovery-password", "discovery-user", "backup-url");

    private final FlagValues values = new FlagValues();
    private final List<StartRequest.Notice> notices = new ArrayList<>();
    private @Nullable String positionalArgument;
    /** The result, if a flag ends parsing early. */
    private @Nullable StartRequest exit;

    private CommandLine() {}

    /** Like {@link #read(List, Map, Suggester)}, without suggestions. */
    public static StartRequest read(List<String> arguments, Map<String, String> environment) {
        return read(arguments, environment, (_, _) -> List.of());
    }

    /** Parses and validates the arguments and the environment. Errors are reported in the result, not thrown. */
    public static StartRequest read(List<String> arguments, Map<String, String> environment, Suggester suggester) {
        CommandLine commandLine = new CommandLine();
        try {
            commandLine.parse(arguments);
        } catch (ConfigException e) {
            return new StartRequest.Malformed(redactUrls(e.getMessage()));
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
        List<StartRequest.Notice> notices = commandLine.notices;
        try {
            return resolve(commandLine.values, environment, suggester, notices);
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
                redacted.add(secret && equals >= 0 ? argument.substring(0, equals) + "=***" : redactUrl(argument));
            }
            secretFollows = !secretFollows && secret && equals < 0;
        }
        return redacted;
    }

    /** Hides the user information of a URL in the text. It ends at the last {@code @}: a secret can contain slashes. */
    static String redactUrl(String text) {
        return text.replaceFirst("(?s)://.*@", "://***@");
    }

    /** Hides the user information of each URL in a message, and keeps the text between the quotations. */
    private static String redactUrls(String message) {
        return message.replaceAll("(?s)://(?:(?!://).)*@", "://***@");
    }

    /** Builds the configuration from the flags, the environment and the configuration file. */
    private static StartRequest resolve(
            FlagValues values, Map<String, String> environment, Suggester suggester, List<StartRequest.Notice> notices)
            throws ConfigException {
        String file = values.get(Flags.CONFIG_FILE);
        if (file.isEmpty()) {
            file = EnvironmentVariables.valueOf(Flags.CONFIG_FILE, environment);
        }
        // With a file, etcd does not mind a setting that is both a flag and a variable.
        FlagValues variables = file.isEmpty() ? values : new FlagValues();
        if (!EnvironmentVariables.apply(environment, variables, suggester, notices)) {
            return new StartRequest.Invalid(List.copyOf(notices));
        }
        if (!file.isEmpty()) {
            values.merge(variables, "on the command line and in the environment");
            addFile(file, values, suggester, notices);
        }
        String defaultDataDir = environment.get(EnvironmentVariables.DEFAULT_DATA_DIR);
        if (defaultDataDir != null && values.get(Flags.DATA_DIR).isEmpty()) {
            values.set(Flags.DATA_DIR, defaultDataDir);
        }
        for (String variable : EnvironmentVariables.rootPasswords(environment)) {
            requireRootPasswordFile(variable, values);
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

    private static void addFile(String file, FlagValues values, Suggester suggester, List<StartRequest.Notice> notices)
            throws ConfigException {
        ConfigFile.Content content = ConfigFile.read(file, suggester, notices);
        FlagValues inFile = content.values();
        values.merge(inFile, "in " + file + " and in a flag or variable");
        if (content.hasRootPassword()) {
            requireRootPasswordFile("the root password in " + file, values);
        }
        ConfigFile.addDefaults(values);
        // etcd ignores flags and variables beside a file, so its data is where the file alone puts it.
        Path used = ConfigReader.dataDir(inFile);
        Path configured = ConfigReader.dataDir(values);
        if (Volumes.hasData(used) && !Volumes.hasData(configured)) {
            throw new ConfigException("a flag or variable selects the empty data directory " + configured + ", but "
                    + used + " has data; set data-dir in " + file);
        }
        notices.add(new StartRequest.Notice(LogLevel.INFO, "loaded server configuration", Map.of("path", file)));
    }

    /** A root password is not a setting, but a mere warning about it would leave the server open to anybody. */
    private static void requireRootPasswordFile(String source, FlagValues values) throws ConfigException {
        if (values.get(Flags.ROOT_PASSWORD_FILE).isEmpty()) {
            throw new ConfigException(source
                    + " does not enable authentication: put the password into a file, and set --root-password-file");
        }
    }

    private static StartRequest.Notice failure(String error) {
        return StartRequest.Notice.warning("failed to verify flags", "error", redactUrls(error));
    }

    private void parse(List<String> arguments) throws ConfigException {
        int next = 0;
        while (next < arguments.size() && exit == null) {
            String argument = arguments.get(next);
            if (argument.length() < 2 || argument.charAt(0) != '-') {
                // An unquoted secret with a space continues in the next argument.
                boolean afterSecret =
                        next > 0 && redactSecrets(arguments).get(next - 1).endsWith("***");
                positionalArgument = afterSecret ? "***" : argument;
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
            } else if (Flags.IGNORED.contains(name)) {
                notices.add(StartRequest.Notice.warning("ignoring unsupported setting", "setting", name));
            } else {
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
