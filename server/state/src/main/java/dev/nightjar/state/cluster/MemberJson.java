/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.cluster;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.nightjar.proto.etcdserverpb.Member;
import java.math.BigInteger;
import java.util.List;

/** Encodes members in the JSON format of etcd's database and peer API. */
public final class MemberJson {

    private MemberJson() {}

    /** Encodes one member. Empty and false fields are omitted, except for the peer URLs. */
    public static String of(Member member) {
        JsonObject json = new JsonObject();
        json.addProperty("id", id(member));
        json.add("peerURLs", array(member.getPeerURLsList()));
        if (member.getIsLearner()) {
            json.addProperty("isLearner", true);
        }
        if (!member.getName().isEmpty()) {
            json.addProperty("name", member.getName());
        }
        if (!member.getClientURLsList().isEmpty()) {
            json.add("clientURLs", array(member.getClientURLsList()));
        }
        // Gson's HTML-safe mode escapes more characters than Go does.
        return json.toString().replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026");
    }

    /** Encodes the voters and learners as etcd's {@code raftpb.ConfState}. */
    public static String configuration(List<Member> members) {
        JsonArray voters = new JsonArray();
        JsonArray learners = new JsonArray();
        members.forEach(member -> (member.getIsLearner() ? learners : voters).add(id(member)));
        JsonObject json = new JsonObject();
        json.add("voters", voters);
        if (!learners.isEmpty()) {
            json.add("learners", learners);
        }
        json.addProperty("auto_leave", false);
        return json.toString();
    }

    private static BigInteger id(Member member) {
        return new BigInteger(Long.toUnsignedString(member.getID()));
    }

    private static JsonArray array(List<String> texts) {
        JsonArray array = new JsonArray();
        texts.forEach(array::add);
        return array;
    }
}
