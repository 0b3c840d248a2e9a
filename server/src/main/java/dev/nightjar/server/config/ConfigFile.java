/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.config;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.Tag;
import org.snakeyaml.engine.v2.schema.FailsafeSchema;

/**
 * Reads etcd's YAML configuration file.
 *
 * <p>Most keys are flag names; some are nested (see {@link Flag#key}). Unknown keys and keys without a value are
 * ignored. A list may be a comma-separated string, and a duration may be an integer number of nanoseconds.
 */
final class ConfigFile {
    private static final Pattern INTEGER = Pattern.compile("[+-]?\\d+");

    /** An address in TEST-NET-1, used to look up the default route. */
    private static final InetSocketAddress ROUTE_PROBE = new InetSocketAddress("192.0.2.1", 9);

    /** The additional boolean literals of YAML 1.1. */
    private static final Map<String, String> YAML_BOOLEANS =
            Map.of("yes", "true", "on", "true", "no", "false", "off", "false");

    private ConfigFile() {}

    static FlagValues read(String path) throws ConfigException {
        Map<?, ?> settings = parseYaml(text(path));
        FlagValues values = new FlagValues();
        for (Flag<?> flag : Flags.ALL) {
            String value = flag.key().isEmpty() ? null : find(settings, flag.key());
            if (value != null) {
                set(values, flag, value);
            }
        }
        if (!values.isSet(Flags.ADVERTISE_CLIENT_URLS)) {
            values.set(Flags.ADVERTISE_CLIENT_URLS, defaultAdvertiseUrl(values.get(Flags.LISTEN_CLIENT_URLS)));
        }
        return values;
    }

    /** Parses a YAML or JSON mapping, leaving all scalars as strings. For duplicate keys the last value wins. */
    static Map<?, ?> parseYaml(String text) throws ConfigException {
        LoadSettings settings = LoadSettings.builder()
                .setSchema(new FailsafeSchema())
                .setTagConstructors(Map.of(Tag.NULL, _ -> ""))
                .setAllowDuplicateKeys(true)
                .build();
        Object loaded;
        try {
            loaded = new Load(settings).loadFromString(text);
        } catch (MarkedYamlEngineException e) {
            Optional<Integer> line = e.getProblemMark().map(mark -> mark.getLine() + 1);
            throw new ConfigException("yaml: line " + line.orElse(1) + ": " + e.getProblem());
        } catch (StackOverflowError e) {
            throw new ConfigException("yaml: nesting is too deep");
        } catch (YamlEngineException e) {
            throw new ConfigException("yaml: " + e.getMessage());
        }
        if (loaded.equals("")) {
            return Map.of();
        }
        if (loaded instanceof Map<?, ?> mapping) {
            return mapping;
        }
        throw new ConfigException("yaml: expected a mapping at the top level");
    }

    /**
     * Returns the client URL to advertise if the file sets none. For a listener on 0.0.0.0 this is the local address of
     * the default route; otherwise it is empty, which selects the flag's default.
     */
    private static String defaultAdvertiseUrl(List<ServerUrl> listenUrls) {
        ServerUrl first = listenUrls.getFirst();
        if (!first.host().equals("0.0.0.0")) {
            return "";
        }
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(ROUTE_PROBE); // selects a route without sending anything
            String host = socket.getLocalAddress().getHostAddress();
            return new ServerUrl(ServerUrl.Scheme.HTTP, host, first.port(), "").toString();
        } catch (SocketException | UncheckedIOException e) {
            return ""; // no default route
        }
    }

    private static String text(String path) throws ConfigException {
        try {
            return Files.readString(Path.of(path));
        } catch (NoSuchFileException e) {
            throw new ConfigException("open " + path + ": no such file or directory");
        } catch (AccessDeniedException e) {
            throw new ConfigException("open " + path + ": permission denied");
        } catch (IOException e) {
            throw new ConfigException("read " + path + ": " + e.getMessage());
        }
    }

    /** Returns the value at a dotted path, or null if it is unset. */
    private static @Nullable String find(Map<?, ?> settings, String key) throws ConfigException {
        int dot = key.indexOf('.');
        Object value = settings.get(dot < 0 ? key : key.substring(0, dot));
        if (value == null || value.equals("") || value.equals("null") || value.equals("~")) {
            return null;
        }
        if (dot >= 0) {
            if (value instanceof Map<?, ?> inner) {
                return find(inner, key.substring(dot + 1));
            }
            throw new ConfigException("invalid " + key.substring(0, dot));
        }
        if (value instanceof Map) {
            throw new ConfigException("invalid " + key);
        }
        return value instanceof List<?> list
                ? list.stream().map(String::valueOf).collect(Collectors.joining(","))
                : value.toString();
    }

    private static void set(FlagValues values, Flag<?> flag, String text) throws ConfigException {
        if (flag.equals(Flags.V2_DEPRECATION)) {
            values.set(flag, flag.defaultText()); // old files may name a phase that no longer exists
            return;
        }
        String value = text;
        if (flag.type() == FlagType.DURATION && INTEGER.matcher(text).matches()) {
            value = text + "ns";
        } else if (flag.isBool()) {
            value = YAML_BOOLEANS.getOrDefault(text.toLowerCase(Locale.ROOT), text);
        }
        try {
            values.set(flag, value);
        } catch (ConfigException e) {
            if (flag.type() == FlagType.URLS) {
                throw new ConfigException("unexpected error setting up " + flag.name() + ": " + e.getMessage());
            }
            if (flag.equals(Flags.INITIAL_CLUSTER_STATE)) {
                throw new ConfigException("unexpected clusterState \"" + text + "\"");
            }
            throw new ConfigException("invalid value \"" + text + "\" for " + flag.key() + ": " + e.getMessage());
        }
    }
}
