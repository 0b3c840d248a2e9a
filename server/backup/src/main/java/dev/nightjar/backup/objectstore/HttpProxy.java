/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import java.io.IOException;
import java.net.Authenticator;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.MalformedURLException;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.HttpsURLConnection;
import org.jspecify.annotations.Nullable;

/**
 * A proxy from the environment, with the conventions of the AWS CLI. The SDK differs: it takes {@code http_proxy} for
 * HTTPS too, and does not match {@code no_proxy} against subdomains. Thread-safe.
 */
final class HttpProxy {
    private static final Pattern FORM = Pattern.compile(
            "(?i)(?:http://)?(?:(?<user>[^:/]*):(?<password>[^/]*)@)?(?<host>[\\w.-]+|\\[[0-9a-f:.]+])(?::(?<port>[0-9]{1,5}))?/?");

    private final Map<String, String> environment;

    /** The entries of {@code no_proxy}, each with a leading dot. */
    private final List<String> directSuffixes;

    /** The JDK reuses a connection only for the same authenticator. */
    private final Map<String, Authenticator> authenticators = new ConcurrentHashMap<>();

    HttpProxy(Map<String, String> environment) {
        this.environment = environment;
        directSuffixes = Stream.of(variable("no_proxy").toLowerCase(Locale.ROOT).split(",", -1))
                .map(entry -> "." + entry.strip().replaceFirst("^\\*?\\.", ""))
                .filter(suffix -> suffix.length() > 1)
                .toList();
    }

    /** Returns the URL of the proxy for a request; empty if there is none. */
    String select(URI target) {
        String host = "." + String.valueOf(target.getHost()).toLowerCase(Locale.ROOT);
        boolean direct = directSuffixes.stream()
                .anyMatch(suffix -> suffix.equals(".*")
                        || host.endsWith(suffix)
                        || (host + ":" + target.getPort()).endsWith(suffix));
        return direct ? "" : variable(target.getScheme() + "_proxy");
    }

    private String variable(String name) {
        return environment
                .getOrDefault(name, environment.getOrDefault(name.toUpperCase(Locale.ROOT), ""))
                .strip();
    }

    HttpURLConnection open(URI target) throws IOException {
        String url = select(target);
        if (url.isEmpty()) {
            return (HttpURLConnection) target.toURL().openConnection();
        }
        Matcher parts = FORM.matcher(url);
        if (!parts.matches()) {
            throw new MalformedURLException(
                    target.getScheme() + "_proxy must have the form http://[user:password@]host[:port]");
        }
        int port = parts.group("port") == null ? 80 : Integer.parseInt(parts.group("port"));
        Proxy proxy = new Proxy(Proxy.Type.HTTP, InetSocketAddress.createUnresolved(parts.group("host"), port));
        HttpURLConnection connection = (HttpURLConnection) target.toURL().openConnection(proxy);
        if (parts.group("user") != null) {
            String user = decode(parts.group("user"));
            String password = decode(parts.group("password"));
            if (connection instanceof HttpsURLConnection) {
                connection.setAuthenticator(authenticators.computeIfAbsent(url, _ -> authenticator(user, password)));
            } else { // an upload cannot be repeated after a challenge
                byte[] token = (user + ":" + password).getBytes(StandardCharsets.UTF_8);
                connection.setRequestProperty(
                        "Proxy-Authorization", "Basic " + Base64.getEncoder().encodeToString(token));
            }
        }
        return connection;
    }

    private static String decode(String text) {
        return URLDecoder.decode(text.replace("+", "%2B"), StandardCharsets.UTF_8);
    }

    private static Authenticator authenticator(String user, String password) {
        return new Authenticator() {
            @Override
            protected @Nullable PasswordAuthentication getPasswordAuthentication() {
                return getRequestorType() == RequestorType.PROXY
                        ? new PasswordAuthentication(user, password.toCharArray())
                        : null;
            }
        };
    }
}
