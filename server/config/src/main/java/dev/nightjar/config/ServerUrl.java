/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A listen or advertise URL: {@code http://host:port}, {@code https://host:port}, {@code unix://path} or
 * {@code unixs://path}.
 *
 * @param host a name or address, without brackets for IPv6; empty for the wildcard address
 * @param port 0 for an ephemeral port; -1 if absent, which only Unix socket URLs allow
 * @param path the path with its leading slash; empty except in Unix socket URLs
 */
public record ServerUrl(Scheme scheme, String host, int port, String path) {

    /** Whitespace, characters that are illegal in URLs, and the query and fragment delimiters. */
    private static final Pattern ILLEGAL_CHARACTER = Pattern.compile("[\\s\\p{Cntrl}<>\"\\\\^`{|}?#]");

    /** The supported URL schemes. */
    public enum Scheme {
        HTTP,
        HTTPS,
        UNIX,
        UNIXS;

        /** Returns whether the scheme uses TLS. */
        public boolean isSecure() {
            return this == HTTPS || this == UNIXS;
        }

        /** Returns whether the scheme denotes a Unix domain socket. */
        public boolean isUnixSocket() {
            return this == UNIX || this == UNIXS;
        }

        String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Parses one URL. */
    public static ServerUrl parse(String raw) throws ConfigException {
        String text = raw.strip();
        int colon = text.indexOf("://");
        Scheme scheme = colon < 0 ? null : parseScheme(text.substring(0, colon));
        if (scheme == null) {
            throw new ConfigException("URL scheme must be http, https, unix, or unixs: " + text);
        }
        String remainder = text.substring(colon + 3);
        int slash = remainder.indexOf('/');
        String authority = slash < 0 ? remainder : remainder.substring(0, slash);
        String path = slash < 0 ? "" : remainder.substring(slash);
        if (ILLEGAL_CHARACTER.matcher(text).find() || authority.indexOf('@') >= 0) {
            throw new ConfigException("URL must only consist of scheme, host and port: " + text);
        }
        HostPort hostPort = HostPort.split(text, authority);
        if (!scheme.isUnixSocket()) {
            if (hostPort.port() < 0) {
                throw new ConfigException("URL address does not have the form \"host:port\": " + text);
            }
            if (!path.isEmpty()) {
                throw new ConfigException("URL must not contain a path: " + text);
            }
        }
        return new ServerUrl(scheme, hostPort.host(), hostPort.port(), path);
    }

    /** Parses a comma-separated list and returns it sorted and deduplicated. */
    public static List<ServerUrl> parseList(String text) throws ConfigException {
        return parseAll(List.of(text.split(",", -1)));
    }

    /** Parses at least one URL and returns the URLs sorted and deduplicated. */
    public static List<ServerUrl> parseAll(List<String> urls) throws ConfigException {
        if (urls.isEmpty()) {
            throw new ConfigException("no valid URLs given");
        }
        TreeMap<String, ServerUrl> sorted = new TreeMap<>();
        for (String text : urls) {
            ServerUrl url = parse(text);
            sorted.put(url.toString(), url);
        }
        return List.copyOf(sorted.values());
    }

    /** Returns the first URL that uses TLS, or null if there is none. */
    public static @Nullable ServerUrl firstSecure(List<ServerUrl> urls) {
        for (ServerUrl url : urls) {
            if (url.scheme().isSecure()) {
                return url;
            }
        }
        return null;
    }

    /** Returns the URLs as a comma-separated string. */
    public static String join(List<ServerUrl> urls) {
        return String.join(",", toStrings(urls));
    }

    public static List<String> toStrings(List<ServerUrl> urls) {
        return urls.stream().map(ServerUrl::toString).toList();
    }

    /** Returns the path of a Unix socket. It is relative unless the host is empty, as in {@code unix:///run/a.sock}. */
    public String socketPath() {
        return authority() + path;
    }

    /** Returns the socket path or {@code host:port}, for log messages. */
    public String address() {
        return scheme.isUnixSocket() ? socketPath() : authority();
    }

    /** Returns {@code host:port}, with an IPv6 address in brackets. */
    public String authority() {
        String bracketed = host.indexOf(':') >= 0 ? "[" + host + "]" : host;
        return port < 0 ? bracketed : bracketed + ":" + port;
    }

    @Override
    public String toString() {
        return scheme.text() + "://" + authority() + path;
    }

    private static @Nullable Scheme parseScheme(String text) {
        for (Scheme scheme : Scheme.values()) {
            if (scheme.text().equals(text.toLowerCase(Locale.ROOT))) {
                return scheme;
            }
        }
        return null;
    }

    /** The parsed authority of a URL. The port is -1 if absent. */
    private record HostPort(String host, int port) {
        private static final int MAX_PORT = 65_535;

        static HostPort split(String url, String authority) throws ConfigException {
            String host;
            String portSuffix;
            if (authority.startsWith("[")) {
                int close = authority.indexOf(']');
                if (close < 0) {
                    throw new ConfigException("parse \"" + url + "\": missing ']' in host");
                }
                host = authority.substring(1, close);
                portSuffix = authority.substring(close + 1);
            } else {
                int colon = authority.lastIndexOf(':');
                host = colon < 0 ? authority : authority.substring(0, colon);
                portSuffix = colon < 0 ? "" : authority.substring(colon);
            }
            if (portSuffix.isEmpty()) {
                return new HostPort(host, -1);
            }
            if (host.indexOf(':') >= 0 && !authority.startsWith("[")) {
                throw new ConfigException("URL address does not have the form \"host:port\": " + url);
            }
            return new HostPort(host, parsePort(url, portSuffix));
        }

        private static int parsePort(String url, String portSuffix) throws ConfigException {
            int port = portSuffix.matches(":\\d{0,9}") ? Integer.parseInt("0" + portSuffix.substring(1)) : -1;
            if (port < 0 || port > MAX_PORT) {
                throw new ConfigException("parse \"" + url + "\": invalid port \"" + portSuffix + "\" after host");
            }
            return port;
        }
    }
}
