/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The members that a cluster is bootstrapped with. Immutable.
 *
 * @param members sorted peer URLs by member name
 * @param token the value of {@code --initial-cluster-token}, which is hashed into the IDs
 */
public record InitialCluster(SortedMap<String, List<ServerUrl>> members, String token) {

    public InitialCluster {
        members = Collections.unmodifiableSortedMap(new TreeMap<>(members));
    }

    /** Parses {@code name=url,name=url}. A member with several URLs repeats its name. */
    public static InitialCluster parse(String text, String token) throws ConfigException {
        Map<String, List<String>> urlsByName = new LinkedHashMap<>();
        for (String part : text.split(",", -1)) {
            if (!part.isEmpty()) {
                int equals = part.indexOf('=');
                String name = equals < 0 ? part : part.substring(0, equals);
                String url = equals < 0 ? "" : part.substring(equals + 1);
                urlsByName.computeIfAbsent(name, _ -> new ArrayList<>()).add(url);
            }
        }
        SortedMap<String, List<ServerUrl>> members = new TreeMap<>();
        for (Map.Entry<String, List<String>> entry : urlsByName.entrySet()) {
            members.put(entry.getKey(), ServerUrl.parseAll(entry.getValue()));
        }
        return new InitialCluster(members, token);
    }

    static InitialCluster single(String name, List<ServerUrl> peerUrls, String token) {
        return new InitialCluster(new TreeMap<>(Map.of(name, peerUrls)), token);
    }

    /** Returns the members whose name and URLs match the predicate. */
    public InitialCluster filter(BiPredicate<String, List<ServerUrl>> predicate) {
        SortedMap<String, List<ServerUrl>> matching = new TreeMap<>(members);
        matching.entrySet().removeIf(member -> !predicate.test(member.getKey(), member.getValue()));
        return new InitialCluster(matching, token);
    }

    /**
     * Performs {@link #checkListed} and also verifies that the member is listed with exactly its advertised URLs. Host
     * names are equivalent if they resolve to a common address.
     */
    public void checkMember(String name, List<ServerUrl> advertised, HostResolver resolver) throws ConfigException {
        checkAdvertised(name, checkListed(name), advertised, resolver);
    }

    /** Verifies that the member is listed and that no URL occurs twice, and returns the member's URLs. */
    @CanIgnoreReturnValue
    public List<ServerUrl> checkListed(String name) throws ConfigException {
        List<ServerUrl> listed = members.get(name);
        if (listed == null) {
            throw new ConfigException("couldn't find local name \"" + name + "\" in the initial cluster configuration");
        }
        Set<ServerUrl> seen = new HashSet<>();
        for (List<ServerUrl> urls : members.values()) {
            for (ServerUrl url : urls) {
                if (!seen.add(url)) {
                    throw new ConfigException("initial cluster " + text() + " has duplicate url");
                }
            }
        }
        return listed;
    }

    /** Returns the name of the member with exactly these URLs, or null if there is none. */
    public @Nullable String nameOf(List<ServerUrl> urls, HostResolver resolver) {
        // Try an exact match first: resolving the name of a member that is down can block.
        String exact = firstMatch(urls, Set::of);
        return exact != null ? exact : firstMatch(urls, resolver);
    }

    private @Nullable String firstMatch(List<ServerUrl> urls, HostResolver resolver) {
        for (Map.Entry<String, List<ServerUrl>> member : members.entrySet()) {
            if (difference(member.getValue(), urls, resolver).isEmpty()
                    && difference(urls, member.getValue(), resolver).isEmpty()) {
                return member.getKey();
            }
        }
        return null;
    }

    /** Returns the peer URLs of all members except the named one. */
    public List<ServerUrl> peerUrlsExcept(String name) {
        List<ServerUrl> urls = new ArrayList<>();
        members.forEach((memberName, memberUrls) -> urls.addAll(memberName.equals(name) ? List.of() : memberUrls));
        return urls;
    }

    private static void checkAdvertised(
            String name, List<ServerUrl> listed, List<ServerUrl> advertised, HostResolver resolver)
            throws ConfigException {
        List<ServerUrl> missing = difference(listed, advertised, resolver);
        if (!missing.isEmpty()) {
            throw new ConfigException("--initial-cluster has " + format(name, missing)
                    + " but missing from --initial-advertise-peer-urls=" + ServerUrl.join(advertised));
        }
        List<ServerUrl> extra = difference(advertised, listed, resolver);
        if (!extra.isEmpty()) {
            throw new ConfigException("--initial-advertise-peer-urls has " + ServerUrl.join(extra)
                    + " but missing from --initial-cluster=" + format(name, listed));
        }
    }

    private static List<ServerUrl> difference(List<ServerUrl> from, List<ServerUrl> others, HostResolver resolver) {
        List<ServerUrl> result = new ArrayList<>();
        for (ServerUrl url : from) {
            if (!others.contains(url) && others.stream().noneMatch(other -> resolver.isSameEndpoint(url, other))) {
                result.add(url);
            }
        }
        return result;
    }

    /** Returns the members in flag syntax. */
    public String text() {
        List<String> parts = new ArrayList<>();
        members.forEach((name, urls) -> parts.add(format(name, urls)));
        return String.join(",", parts);
    }

    private static String format(String name, List<ServerUrl> urls) {
        return urls.stream().map(url -> name + "=" + url).collect(Collectors.joining(","));
    }

    /** Resolves a host name to its IP addresses; the result is empty for an unknown host. */
    @FunctionalInterface
    public interface HostResolver {
        /** The system resolver, which may block. */
        HostResolver SYSTEM = host -> {
            try {
                return Arrays.stream(InetAddress.getAllByName(host))
                        .map(InetAddress::getHostAddress)
                        .collect(Collectors.toSet());
            } catch (UnknownHostException e) {
                return Set.of();
            }
        };

        Set<String> addresses(String host);

        /** Returns whether two URLs are equal, or differ only in host names that resolve to a common address. */
        default boolean isSameEndpoint(ServerUrl a, ServerUrl b) {
            if (a.equals(b)) {
                return true;
            }
            if (a.scheme() != b.scheme() || a.port() != b.port() || !a.path().equals(b.path())) {
                return false;
            }
            Set<String> common = new HashSet<>(addresses(a.host()));
            common.retainAll(addresses(b.host()));
            return !common.isEmpty();
        }
    }
}
