/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.math.BigInteger;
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
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads etcd's YAML configuration file.
 *
 * <p>Most keys are flag names; some are nested (see {@link Flag#key}). Unknown keys and keys without a value are
 * ignored. A list may be a comma-separated string, and a duration may be an integer number of nanoseconds.
 */
final class ConfigFile {

    /** An address in TEST-NET-1, used to look up the default route. */
    private static final InetSocketAddress ROUTE_PROBE = new InetSocketAddress("192.0.2.1", 9);

    /** The exponent is bounded so that a conversion to an integer stays cheap. */
    private static final Pattern YAML_FLOAT =
            Pattern.compile("[+-]?(?:\\.\\d+|\\d+(?:\\.\\d*)?)(?:[eE][+-]?\\d{1,3})?");

    /** The additional boolean literals of YAML 1.1. */
    private static final Map<String, String> YAML_BOOLEANS =
            Map.of("y", "true", "yes", "true", "on", "true", "n", "false", "no", "false", "off", "false");

    private ConfigFile() {}

    /** @param notices receives a warning for each key that only older versions of etcd have */
    static FlagValues read(String path, List<StartRequest.Notice> notices) throws ConfigException {
        YamlMapping settings = YamlMapping.parse(readBytes(path));
        for (String key : settings.keys()) {
            String advice = RemovedFlags.adviceForKey(key);
            if (advice != null) {
                notices.add(new StartRequest.Notice(
                        LogLevel.WARN,
                        "ignored configuration key",
                        new TreeMap<>(Map.of("key", key, "remedy", advice))));
            }
        }
        FlagValues values = new FlagValues();
        for (Flag<?> flag : Flags.ALL) {
            if (!flag.key().isEmpty()) {
                read(settings, flag, values);
            }
        }
        if (!values.isSet(Flags.ADVERTISE_CLIENT_URLS)) {
            values.set(Flags.ADVERTISE_CLIENT_URLS, defaultAdvertiseUrl(values.get(Flags.LISTEN_CLIENT_URLS)));
        }
        return values;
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

    private static byte[] readBytes(String path) throws ConfigException {
        try {
            return Files.readAllBytes(Path.of(path));
        } catch (NoSuchFileException e) {
            throw new ConfigException("open " + path + ": no such file or directory");
        } catch (AccessDeniedException e) {
            throw new ConfigException("open " + path + ": permission denied");
        } catch (IOException e) {
            throw new ConfigException("read " + path + ": " + e.getMessage());
        }
    }

    private static void read(YamlMapping settings, Flag<?> flag, FlagValues values) throws ConfigException {
        List<String> path = List.of(flag.key().split("\\.", -1));
        YamlMapping parent = settings;
        for (String key : path.subList(0, path.size() - 1)) {
            parent = parent.mapping(key);
        }
        List<String> elements = parent.sequence(path.getLast());
        if (elements != null && flag.type().isStringList()) {
            values.setElements(flag, elements); // an element can contain commas
            return;
        }
        String text = elements != null ? String.join(",", elements) : parent.scalar(path.getLast());
        if (text != null && (!text.isEmpty() || flag.type() == FlagType.STRING)) {
            set(values, flag, text);
        }
    }

    private static void set(FlagValues values, Flag<?> flag, String text) throws ConfigException {
        if (flag.equals(Flags.V2_DEPRECATION)) {
            values.set(flag, flag.defaultText()); // old files may name a phase that no longer exists
            return;
        }
        try {
            values.set(flag, toFlagSyntax(flag.type(), text));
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

    /** Converts YAML's booleans and numbers. Any other text is returned unchanged. */
    private static String toFlagSyntax(FlagType<?> type, String text) {
        if (type.isBool()) {
            return YAML_BOOLEANS.getOrDefault(text.toLowerCase(Locale.ROOT), text);
        }
        BigInteger number = type.isInteger() || type == FlagType.DURATION ? wholeNumber(text) : null;
        if (number == null) {
            return text;
        }
        return type == FlagType.DURATION ? number + "ns" : number.toString();
    }

    /**
     * Returns the value of an integer or of a float without a fraction, as Helm prints large numbers; otherwise null.
     */
    private static @Nullable BigInteger wholeNumber(String text) {
        String plain = text.replace("_", "");
        BigInteger integer = FlagType.parseLiteral(plain);
        if (integer != null || !YAML_FLOAT.matcher(plain).matches()) {
            return integer;
        }
        BigDecimal decimal = new BigDecimal(plain).stripTrailingZeros();
        return decimal.scale() <= 0 ? decimal.toBigInteger() : null;
    }
}
