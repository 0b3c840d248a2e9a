/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.listener;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.peer.AddressBook;
import dev.nightjar.server.peer.Handshake;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Where the network between members finds them: where the registry says, and until that holds any, where they were when
 * this member learned of its cluster; then where they say themselves, as the registry may be old here, or wrong. Any
 * thread.
 */
public final class MemberAddresses implements AddressBook {
    /** Several times the largest cluster: whoever reaches the port of members can say that it is one. */
    private static final int MOST_HEARD = 100;

    private final List<Member> learned;
    private final List<ServerUrl> own;
    private final Map<MemberId, List<ServerUrl>> heard = new ConcurrentHashMap<>();
    private volatile @Nullable MemberRegistry registry;
    private volatile @Nullable Handshake handshake;
    private volatile Predicate<MemberId> takesPart = _ -> true;

    /**
     * @param learned before the first start; empty for a member that has data
     * @param own where this member is reached
     */
    public MemberAddresses(List<Member> learned, List<ServerUrl> own) {
        this.own = List.copyOf(own);
        this.learned = List.copyOf(learned);
    }

    /**
     * The registry is there.
     *
     * @param needed whether a member that was removed still takes part, as it does for a moment: it may even lead, and
     *     then its removal needs the others' answers
     */
    public void follow(MemberRegistry replicated, Predicate<MemberId> needed) {
        takesPart = needed;
        registry = replicated;
    }

    @Override
    public Map<MemberId, List<ServerUrl>> members() {
        MemberRegistry replicated = registry;
        List<Member> known = replicated == null ? List.of() : replicated.all();
        Map<MemberId, List<ServerUrl>> addresses = new HashMap<>();
        for (Member member : known.isEmpty() ? learned : known) {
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
        return Stream.of(members(), heard)
                .flatMap(book -> book.getOrDefault(member, List.of()).stream())
                .distinct()
                .toList();
    }

    @Override
    public List<ServerUrl> own() {
        return own;
    }

    @Override
    public void heard(MemberId member, List<ServerUrl> urls) {
        if (urls.isEmpty()) {
            heard.remove(member);
        } else if (heard.size() < MOST_HEARD || heard.containsKey(member)) {
            heard.put(member, List.copyOf(urls));
        }
    }

    private static List<ServerUrl> urls(Member member) {
        List<ServerUrl> urls = new ArrayList<>();
        for (String text : member.getPeerURLsList()) {
            ServerUrl url = parse(text);
            if (url != null) {
                urls.add(url);
            }
        }
        return urls;
    }

    /** The API takes any text for an update of a member, as etcd's does: null where nobody can be reached. */
    private static @Nullable ServerUrl parse(String text) {
        try {
            return ServerUrl.parse(text);
        } catch (ConfigException e) {
            return null;
        }
    }

    @Override
    public boolean isRemoved(MemberId member) {
        MemberRegistry replicated = registry;
        return replicated != null && replicated.removed().containsKey(member.value()) && !takesPart.test(member);
    }

    /** Allows peer connections from now on. */
    public void connectWith(Handshake check) {
        handshake = check;
    }

    @Override
    public @Nullable Handshake handshake() {
        return handshake;
    }
}
