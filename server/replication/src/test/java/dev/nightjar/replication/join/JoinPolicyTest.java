/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.join;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.JoinProtocol;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.proto.etcdserverpb.Member;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JoinPolicyTest {
    private static final JoinPolicy POLICY = new JoinPolicy(
            List.of(
                    member(1, "running", false),
                    member(2, "lost", false),
                    member(3, "replica", true),
                    member(4, "learner", true),
                    member(5, "", true),
                    member(6, "", false)),
            Set.of("http://h:7"),
            id -> id == 3,
            id -> id == 1);

    private static Member member(long id, String name, boolean learner) {
        return Member.newBuilder()
                .setID(id)
                .setName(name)
                .addPeerURLs("http://h:" + id)
                .setIsLearner(learner)
                .build();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        new     | http://h:9            | false | is new
        lost    | http://h:2            | false | replaces 2
        replica | http://h:3            | true  | replaces 3
        added   | http://h:5            | false | replaces 5
        added   | http://h:5            | true  | replaces 5
        removed | http://h:7            | false | run 'member add removed --learner --peer-urls=http://h:7'
        renamed | http://h:7            | true  | this member was removed
        removed | http://h:7,http://h:9 | false | this member was removed
        lost    | http://h:2,http://h:7 | false | this member was removed
        running | http://h:1            | false | is still running
        lost    | http://h:9            | false | has different peer URLs
        lost    | http://h:2            | true  | has a different role
        replica | http://h:3            | false | has a different role
        learner | http://h:4            | true  | has a different role
        added   | http://h:6            | true  | has a different role
        """)
    void decides(String name, String urls, boolean replica, String expected) throws ConfigException {
        var request = new JoinProtocol.Request(name, ServerUrl.parseAll(List.of(urls.split(","))), replica, "", 1, "");

        String decision;
        try {
            Member old = POLICY.findEntryToReplace(request);
            decision = old == null ? "is new" : "replaces " + old.getID();
        } catch (BootstrapException e) {
            decision = e.getMessage();
        }

        assertThat(decision).contains(expected);
    }
}
