/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import dev.nightjar.bench.driver.RemoteTarget;
import dev.nightjar.bench.driver.Target;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;

/** The options that select running clusters instead of local servers. */
final class RemoteOptions {
    private static final Pattern CLUSTER = Pattern.compile("(?:([A-Za-z0-9][\\w. -]*)=)?([^=]+)");
    private static final Pattern ENDPOINT =
            Pattern.compile("(?:https?://)?((?:[\\w.-]+|\\[[\\p{XDigit}:.]+]):(\\d{1,5}))/?");
    private static final int MAX_PORT = 65_535;

    @Option(
            names = "--endpoints",
            paramLabel = "[LABEL=]URL,...",
            description = "Measure a running cluster. Give it twice, with labels, to compare two clusters.")
    private List<String> clusters = new ArrayList<>();

    @Option(names = "--cacert", paramLabel = "FILE", description = "CA certificates for https:// endpoints.")
    private @Nullable File authorities;

    @Option(names = "--cert", paramLabel = "FILE", description = "Client certificate for https:// endpoints.")
    private @Nullable File certificate;

    @Option(names = "--key", paramLabel = "FILE", description = "Key of the client certificate, in PKCS #8.")
    private @Nullable File key;

    @Option(names = "--user", paramLabel = "NAME:PASSWORD", description = "User for the endpoints.")
    private @Nullable String user;

    /** Returns the clusters, or an empty list if there is no {@code --endpoints}. */
    List<Target> targets(CommandLine line) throws IOException {
        if (clusters.isEmpty() && (hasTlsFiles() || user != null)) {
            throw new ParameterException(line, "--cacert, --cert, --key and --user need --endpoints");
        }
        List<Target> targets = new ArrayList<>();
        for (String cluster : clusters) {
            targets.add(parse(line, cluster));
        }
        if (targets.size() > 2
                || (targets.size() == 2
                        && targets.getFirst()
                                .label()
                                .equalsIgnoreCase(targets.getLast().label()))) {
            throw new ParameterException(
                    line,
                    "to compare clusters, give --endpoints twice with different labels, as in --endpoints old=host:2379");
        }
        return targets;
    }

    private Target parse(CommandLine line, String cluster) throws IOException {
        Matcher parts = CLUSTER.matcher(cluster);
        if (!parts.matches()) {
            throw new ParameterException(line, "--endpoints must be [LABEL=]URL,..., not \"" + cluster + "\"");
        }
        List<String> hosts = new ArrayList<>();
        for (String url : parts.group(2).split(",", -1)) {
            Matcher endpoint = ENDPOINT.matcher(url);
            if (!endpoint.matches() || Integer.parseInt(endpoint.group(2)) > MAX_PORT) {
                throw new ParameterException(line, "an endpoint must be [http[s]://]HOST:PORT, not \"" + url + "\"");
            }
            hosts.add(endpoint.group(1));
        }
        boolean tls = cluster.contains("https://") || (hasTlsFiles() && !cluster.contains("http://"));
        return new RemoteTarget(
                Objects.requireNonNullElse(parts.group(1), "remote"),
                hosts,
                tls ? tls(line) : InsecureChannelCredentials.create(),
                login(line));
    }

    private boolean hasTlsFiles() {
        return authorities != null || certificate != null || key != null;
    }

    private ChannelCredentials tls(CommandLine line) throws IOException {
        TlsChannelCredentials.Builder tls = TlsChannelCredentials.newBuilder();
        if (authorities != null) {
            tls.trustManager(authorities);
        }
        if (certificate != null && key != null) {
            tls.keyManager(certificate, key);
        } else if (certificate != null || key != null) {
            throw new ParameterException(line, "--cert and --key must be given together");
        }
        return tls.build();
    }

    private RemoteTarget.@Nullable Login login(CommandLine line) {
        if (user == null) {
            return null;
        }
        String[] parts = user.split(":", 2);
        if (parts.length < 2) {
            throw new ParameterException(line, "--user must be NAME:PASSWORD");
        }
        return new RemoteTarget.Login(parts[0], parts[1]);
    }
}
