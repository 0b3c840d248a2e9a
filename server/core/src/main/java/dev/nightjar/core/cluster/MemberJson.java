/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.cluster;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.core.JsonString;
import java.util.List;
import java.util.stream.Collectors;

/** Encodes members in the JSON format of etcd's database and peer API. */
public final class MemberJson {

    private MemberJson() {}

    /** Encodes one member. Empty and false fields are omitted, except for the peer URLs. */
    public static String of(Member member) {
        StringBuilder json = new StringBuilder("{\"id\":").append(Long.toUnsignedString(member.getID()));
        json.append(",\"peerURLs\":").append(list(member.getPeerURLsList()));
        if (member.getIsLearner()) {
            json.append(",\"isLearner\":true");
        }
        if (!member.getName().isEmpty()) {
            json.append(",\"name\":").append(quoted(member.getName()));
        }
        if (!member.getClientURLsList().isEmpty()) {
            json.append(",\"clientURLs\":").append(list(member.getClientURLsList()));
        }
        return json.append('}').toString();
    }

    /** Encodes the voters and learners as etcd's {@code raftpb.ConfState}. */
    public static String configuration(List<Member> members) {
        return "{\"voters\":[" + ids(members, false) + "]"
                + (members.stream().anyMatch(Member::getIsLearner) ? ",\"learners\":[" + ids(members, true) + "]" : "")
                + ",\"auto_leave\":false}";
    }

    private static String ids(List<Member> members, boolean learners) {
        return members.stream()
                .filter(member -> member.getIsLearner() == learners)
                .map(member -> Long.toUnsignedString(member.getID()))
                .collect(Collectors.joining(","));
    }

    private static String list(List<String> texts) {
        return texts.stream().map(MemberJson::quoted).collect(Collectors.joining(",", "[", "]"));
    }

    private static String quoted(String text) {
        StringBuilder quoted = new StringBuilder();
        JsonString.append(quoted, text);
        return quoted.toString();
    }
}
