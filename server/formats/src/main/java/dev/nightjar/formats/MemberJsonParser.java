/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats;

import com.google.gson.JsonObject;
import dev.nightjar.proto.etcdserverpb.Member;
import java.util.ArrayList;
import java.util.List;

/** Parses the format of etcd's files and peer API, which {@link dev.nightjar.state.cluster.MemberJson} writes. */
public final class MemberJsonParser {
    private MemberJsonParser() {}

    /** @throws RuntimeException if the object is not a member */
    public static Member parse(JsonObject json) {
        Member.Builder member = Member.newBuilder()
                .setID(json.get("id").getAsBigInteger().longValue())
                .addAllPeerURLs(strings(json, "peerURLs"))
                .addAllClientURLs(strings(json, "clientURLs"));
        if (json.has("isLearner")) {
            member.setIsLearner(json.get("isLearner").getAsBoolean());
        }
        if (json.has("name")) {
            member.setName(json.get("name").getAsString());
        }
        return member.build();
    }

    private static List<String> strings(JsonObject json, String name) {
        List<String> strings = new ArrayList<>();
        if (json.has(name)) {
            json.getAsJsonArray(name).forEach(text -> strings.add(text.getAsString()));
        }
        return strings;
    }
}
