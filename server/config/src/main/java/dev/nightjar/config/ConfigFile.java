/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import dev.nightjar.base.UserInput;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.SocketException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.nodes.NodeTuple;

/**
 * Reads etcd's YAML configuration file.
 *
 * <p>A key that names a setting takes effect or is an error; see {@link FileKeys}. Other keys cause a warning, and keys
 * without a value are ignored. A list may be a comma-separated string, and a duration may be an integer number of
 * nanoseconds.
 */
final class ConfigFile {

    private static final int MAX_FILE_BYTES = 1 << 20;

    /** An address in TEST-NET-1, used to look up the default route. */
    private static final InetSocketAddress ROUTE_PROBE = new InetSocketAddress("192.0.2.1", 9);

    /** The exponent is bounded so that a conversion to an integer stays cheap. */
    private static final Pattern YAML_FLOAT =
            Pattern.compile("[+-]?(?:\\.\\d+|\\d+(?:\\.\\d*)?)(?:[eE][+-]?\\d{1,3})?");

    /** The additional boolean literals of YAML 1.1. */
    private static final Map<String, String> YAML_BOOLEANS =
            Map.of("y", "true", "yes", "true", "on", "true", "n", "false", "no", "false", "off", "false");

    private final FlagValues values = new FlagValues();

    /** The entries whose place has been judged. An anchored mapping also appears under the key that defines it. */
    private final Set<NodeTuple> seen = new HashSet<>();

    private final List<Unknown> unknown = new ArrayList<>();

    private boolean hasRootPassword;

    /** @param hasRootPassword whether an unknown key gives a password for root */
    record Content(FlagValues values, boolean hasRootPassword) {}

    private record Unknown(List<String> parent, YamlMapping.Entry entry) {}

    private ConfigFile() {}

    /** @param notices receives a warning for each unknown key */
    static Content read(String path, Suggester suggester, List<StartRequest.Notice> notices) throws ConfigException {
        ConfigFile file = new ConfigFile();
        file.readSection(List.of(), YamlMapping.parse(readBytes(path)));
        for (Unknown key : file.unknown) {
            file.rejectMisplaced(key.parent, key.entry);
            if (key.entry.hasValue()) {
                notices.add(warning(key, suggester));
            }
        }
        if (file.values.isSet(Flags.CONFIG_FILE)) {
            throw new ConfigException("a configuration file cannot include another; remove its key config-file");
        }
        return new Content(file.values, file.hasRootPassword);
    }

    private void readSection(List<String> parent, YamlMapping section) throws ConfigException {
        for (YamlMapping.Entry entry : section.entries()) {
            seen.add(entry.tuple());
            if (entry.overridden()) {
                continue;
            }
            List<String> path = append(parent, entry.key());
            Flag<?> flag = FileKeys.flagAt(path);
            if (flag == null && FileKeys.keysIn(path).isEmpty()) {
                unknown.add(new Unknown(parent, entry));
            } else if (flag != null && entry.hasValue()) {
                values.merge(read(entry, flag), "in the configuration file");
            } else if (entry.hasValue()) {
                readSection(path, entry.mapping());
            }
        }
    }

    /** Fails if an unknown entry, or one below it, names a setting. Records a root password. */
    private void rejectMisplaced(List<String> parent, YamlMapping.Entry entry) throws ConfigException {
        // Without a space after the colon, YAML takes the value for a part of the key.
        String name = entry.key().replaceFirst("(?s)[:=].*", "");
        List<String> path = append(parent, name);
        boolean hasValue = entry.hasValue() || !name.equals(entry.key());
        hasRootPassword |= hasValue && FileKeys.isRootPassword(path);
        Flag<?> meant = hasValue ? FileKeys.flagMeantBy(path) : null;
        if (meant != null) {
            throw new ConfigException("the configuration key " + String.join(".", path)
                    + " has the wrong place or spelling; write it as '" + FileKeys.example(meant)
                    + "' at the top level");
        }
        for (YamlMapping.Entry child : entry.children()) {
            if (seen.add(child.tuple())) {
                rejectMisplaced(path, child);
            }
        }
    }

    private static StartRequest.Notice warning(Unknown key, Suggester suggester) {
        String name = key.entry.key();
        Map<String, String> fields = new TreeMap<>(Map.of("key", String.join(".", append(key.parent, name))));
        String advice = RemovedFlags.adviceForKey(name);
        advice = advice != null ? advice : suggester.advice(name, FileKeys.keysIn(key.parent));
        if (advice != null) {
            fields.put("remedy", advice);
        }
        return new StartRequest.Notice(LogLevel.WARN, "ignored configuration key", fields);
    }

    private static List<String> append(List<String> parent, String key) {
        return Stream.concat(parent.stream(), Stream.of(key.toLowerCase(Locale.ROOT)))
                .toList();
    }

    /** As in etcd, a member with a configuration file needs no advertised client URL. */
    static void addDefaults(FlagValues values) throws ConfigException {
        if (!values.isSet(Flags.ADVERTISE_CLIENT_URLS)) {
            values.set(Flags.ADVERTISE_CLIENT_URLS, defaultAdvertiseUrl(values.get(Flags.LISTEN_CLIENT_URLS)));
        }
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
            return UserInput.bytes(Path.of(path), MAX_FILE_BYTES);
        } catch (NoSuchFileException e) {
            throw new ConfigException("open " + path + ": no such file or directory");
        } catch (AccessDeniedException e) {
            throw new ConfigException("open " + path + ": permission denied");
        } catch (IOException e) {
            throw new ConfigException("read " + path + ": " + e.getMessage());
        }
    }

    private static FlagValues read(YamlMapping.Entry entry, Flag<?> flag) throws ConfigException {
        FlagValues value = new FlagValues();
        List<String> elements = entry.sequence();
        if (elements != null && flag.type().isStringList()) {
            value.setElements(flag, elements); // an element can contain commas
            return value;
        }
        String text = elements != null ? String.join(",", elements) : entry.scalar();
        if (!text.isEmpty() || flag.type() == FlagType.STRING) {
            set(value, flag, text);
        }
        return value;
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
            throw new ConfigException("invalid value \"" + text + "\" for " + flag.name() + ": " + e.getMessage());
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
