/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.SourceAddress.Outcome;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Lists where the source may be reached, and interprets the results of probing those addresses. Stateless. */
public final class SourceAddresses {

    private static final Pattern LOCAL = Pattern.compile("^https?://(localhost|127\\.[\\d.]+|0\\.0\\.0\\.0|\\[::1?]):");

    private static final Set<Outcome> RESPONSES =
            Set.of(Outcome.RESPONDED, Outcome.OTHER_CLUSTER, Outcome.THIS_CLUSTER);

    private SourceAddresses() {}

    /**
     * Returns the endpoints and the URLs that the source's members advertise, without outcomes. The endpoints alone may be a
     * load balancer or only some members. An advertised local address is left out if the source is on other machines.
     */
    public static List<SourceAddress> of(StandbyState state) {
        List<String> endpoints = List.of(state.getStatus().getSource().split(",", -1));
        Map<String, SourceAddress> addresses = new LinkedHashMap<>();
        endpoints.forEach(url -> addresses.put(url, address(url, "", false)));
        state.getMemberUrlsList().forEach(url -> addresses.put(url, address(url, "", false)));
        for (Member member : state.getMembersList()) {
            member.getClientURLsList().forEach(url -> addresses.put(url, address(url, nameOf(member), false)));
        }
        for (Member member : state.getMembersList()) {
            member.getPeerURLsList().forEach(url -> addresses.putIfAbsent(url, address(url, nameOf(member), true)));
        }
        boolean local = endpoints.stream().anyMatch(SourceAddresses::isLocal);
        return addresses.values().stream()
                .filter(address -> address.getUrl().startsWith("http") && (local || !isLocal(address.getUrl())))
                .toList();
    }

    private static String nameOf(Member member) {
        return member.getName().isEmpty() ? Long.toHexString(member.getID()) : member.getName();
    }

    private static SourceAddress address(String url, String member, boolean peer) {
        return SourceAddress.newBuilder()
                .setUrl(url)
                .setMember(member)
                .setPeer(peer)
                .build();
    }

    private static boolean isLocal(String url) {
        return LOCAL.matcher(url).find();
    }

    /** Returns whether two URLs are equal, or differ only in how they name this machine. */
    public static boolean isSame(String url, String other) {
        return LOCAL.matcher(url).replaceFirst(":").equals(LOCAL.matcher(other).replaceFirst(":"));
    }

    /** Returns the addresses at which the source may be running. */
    static List<SourceAddress> signsOfLife(List<SourceAddress> tried) {
        return tried.stream()
                .filter(address ->
                        address.getOutcome() == Outcome.RESPONDED || address.getOutcome() == Outcome.ACCEPTED)
                .filter(address -> !address.getPeer() || tried.stream().noneMatch(other -> replaces(other, address)))
                .toList();
    }

    /**
     * Returns whether another cluster has taken over a member's client URL on the same host as its peer URL. The peer
     * URL, which does not reveal its cluster, is then assumed to belong to that other cluster too.
     */
    private static boolean replaces(SourceAddress client, SourceAddress peer) {
        return client.getOutcome() == Outcome.OTHER_CLUSTER
                && client.getMember().equals(peer.getMember())
                && hostOf(client).equals(hostOf(peer));
    }

    private static String hostOf(SourceAddress address) {
        return isLocal(address.getUrl()) ? "" : address.getUrl().replaceAll("^https?://|:\\d+/?$", "");
    }

    /**
     * Returns the URLs that keep the source from counting as stopped. Only a refused connection shows that no process
     * listens at a client URL, because clients elsewhere may reach what the standby cannot. Peer URLs are often behind
     * a firewall, so they are returned only if they respond or accept connections.
     */
    static List<String> notStopped(List<SourceAddress> tried) {
        List<SourceAddress> alive = signsOfLife(tried);
        return tried.stream()
                .filter(address ->
                        address.getPeer() ? alive.contains(address) : address.getOutcome() != Outcome.REFUSED)
                .map(SourceAddress::getUrl)
                .toList();
    }

    /** Returns whether an attempt may have cost the source or another cluster a login. */
    static boolean hasResponded(List<SourceAddress> tried) {
        return tried.stream().anyMatch(address -> !address.getPeer() && RESPONSES.contains(address.getOutcome()));
    }

    /** Describes the addresses that respond or accept connections, for an operator. */
    static String describe(List<SourceAddress> tried) {
        String alive = signsOfLife(tried).stream()
                .map(address -> address.getUrl()
                        + (address.getOutcome() == Outcome.ACCEPTED ? " accepts connections" : " responds")
                        + (address.getError().isEmpty() ? "" : " (" + address.getError() + ")"))
                .collect(Collectors.joining(", "));
        return alive + ". If such an address belongs to a proxy or another program, stop that program, or block the"
                + " standby's access to the address";
    }
}
