/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.peer.AddressBook;
import dev.nightjar.peer.Handshake;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.MemberRegistry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The peer URLs of all members. Thread-safe.
 *
 * <p>URLs come from the replicated member registry, or from the bootstrap list while the registry is empty. The URLs
 * that a peer advertises when it connects are tried last, because the local registry may be stale or wrong.
 */
public final class PeerAddressBook implements AddressBook {
    /** Bounds memory, since any connection to the peer port can claim a member ID. Far above any real cluster size. */
    private static final int MAX_ADVERTISED_MEMBERS = 100;

    private final List<Member> bootstrapMembers;
    private final List<ServerUrl> localUrls;
    private final Map<MemberId, List<ServerUrl>> advertised = new ConcurrentHashMap<>();
    private volatile @Nullable MemberRegistry registry;
    private volatile @Nullable Handshake handshake;
    private volatile Predicate<MemberId> isRequired = _ -> true;

    /**
     * @param bootstrapMembers the bootstrap list; empty for a member that already has data
     * @param localUrls the peer URLs that this member advertises
     */
    public PeerAddressBook(List<Member> bootstrapMembers, List<ServerUrl> localUrls) {
        this.localUrls = List.copyOf(localUrls);
        this.bootstrapMembers = List.copyOf(bootstrapMembers);
    }

    /**
     * Switches to the replicated registry.
     *
     * @param required whether a removed member must remain reachable for now; a removed leader, for example, still
     *     needs responses to commit its own removal
     */
    public void useRegistry(MemberRegistry replicated, Predicate<MemberId> required) {
        isRequired = required;
        registry = replicated;
    }

    @Override
    public Map<MemberId, List<ServerUrl>> members() {
        MemberRegistry replicated = registry;
        List<Member> known = replicated == null ? List.of() : replicated.all();
        Map<MemberId, List<ServerUrl>> addresses = new HashMap<>();
        for (Member member : known.isEmpty() ? bootstrapMembers : known) {
            addresses.put(new MemberId(member.getID()), urls(member));
        }
        if (replicated != null) {
            replicated.removed().forEach((id, member) -> {
                if (!isRemoved(new MemberId(id))) {
                    addresses.put(new MemberId(id), urls(member));
                }
            });
        }
        return addresses;
    }

    @Override
    public List<ServerUrl> urls(MemberId member) {
        if (isRemoved(member)) {
            return List.of();
        }
        return Stream.of(members(), advertised)
                .flatMap(source -> source.getOrDefault(member, List.of()).stream())
                .distinct()
                .toList();
    }

    @Override
    public List<ServerUrl> localUrls() {
        return localUrls;
    }

    @Override
    public void recordAdvertisedUrls(MemberId member, List<ServerUrl> urls) {
        advertised.keySet().removeIf(this::isRemoved);
        if (urls.isEmpty()) {
            advertised.remove(member);
        } else if (advertised.size() < MAX_ADVERTISED_MEMBERS || advertised.containsKey(member)) {
            advertised.put(member, List.copyOf(urls));
        }
    }

    private static List<ServerUrl> urls(Member member) {
        List<ServerUrl> urls = new ArrayList<>();
        for (String text : member.getPeerURLsList()) {
            try {
                urls.add(ServerUrl.parse(text));
            } catch (ConfigException _) {
                // Skipped: MemberUpdate accepts any string.
            }
        }
        return urls;
    }

    @Override
    public boolean isRemoved(MemberId member) {
        MemberRegistry replicated = registry;
        return replicated != null && replicated.removed().containsKey(member.value()) && !isRequired.test(member);
    }

    /** Enables peer connections, which are rejected until a handshake is set. */
    public void enableConnections(Handshake newHandshake) {
        handshake = newHandshake;
    }

    @Override
    public @Nullable Handshake handshake() {
        return handshake;
    }
}
