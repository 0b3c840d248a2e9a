/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** etcdctl's endpoint and member commands against a single member. {@code ClusterCommandsTest} covers three members. */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("operations")
class EtcdctlMemberTest {
    @RegisterExtension
    final FreshServer fresh;

    private final Etcdctl ctl;

    EtcdctlMemberTest(ServerKind kind) {
        fresh = new FreshServer(kind);
        ctl = Etcdctl.anonymous(fresh);
    }

    @Test
    void endpoint_status() {
        JsonObject status = JsonParser.parseString(ctl.run("endpoint", "status", "-w", "json"))
                .getAsJsonArray()
                .get(0)
                .getAsJsonObject()
                .getAsJsonObject("Status");
        assertThat(status.get("version").getAsString()).isEqualTo("3.7.3");
        assertThat(status.get("dbSize").getAsLong()).isPositive();
        assertThat(status.get("leader").getAsBigInteger())
                .isEqualTo(status.getAsJsonObject("header").get("member_id").getAsBigInteger());
        assertThat(status.get("raftIndex").getAsLong()).isPositive();
        assertThat(status.get("raftAppliedIndex").getAsLong()).isPositive();
        assertThat(ctl.run("endpoint", "status")).startsWith(fresh.server().endpoint() + ", ");
        assertThat(ctl.run("endpoint", "status", "-w", "table")).contains("ENDPOINT", "3.7.3", "true");
        assertThat(ctl.run("endpoint", "hashkv")).startsWith(fresh.server().endpoint() + ", ");
    }

    @Test
    void member_list() {
        String simple = ctl.run("member", "list");
        String peer = "http://127\\.0\\.0\\.1:[0-9]+";
        assertThat(simple)
                .matches("[0-9a-f]+, started, verify, " + peer + ", http://"
                        + fresh.server().endpoint() + ", false\n");
        assertThat(ctl.run("member", "list", "-w", "table"))
                .contains("started", "verify", fresh.server().endpoint());
        JsonArray members = JsonParser.parseString(ctl.run("member", "list", "-w", "json"))
                .getAsJsonObject()
                .getAsJsonArray("members");
        assertThat(members).hasSize(1);
        JsonObject member = members.get(0).getAsJsonObject();
        assertThat(member.get("name").getAsString()).isEqualTo("verify");
        assertThat(simple).startsWith(member.get("ID").getAsBigInteger().toString(16) + ", ");
    }

    @Test
    void member_add_promote_update_and_remove() {
        String self = ctl.run("member", "list");
        String added = ctl.run("member", "add", "new", "--learner", "--peer-urls=http://127.0.0.1:1");
        assertThat(added)
                .matches(
                        "(?s)Member +[0-9a-f]+ added as learner to cluster +[0-9a-f]+\n\n.*ETCD_INITIAL_CLUSTER_STATE=\"existing\"\n")
                .contains("ETCD_NAME=\"new\"\n", "new=http://127.0.0.1:1", "verify=http://127.0.0.1:");
        String id = added.split(" +", 3)[1];
        assertThat(ctl.run("member", "list").lines())
                .containsExactlyInAnyOrder(self.strip(), id + ", unstarted, , http://127.0.0.1:1, , true");
        assertThat(ctl.run("member", "list", "-w", "fields"))
                .contains("\"Name\" : \"\"\n\"PeerURL\" : \"http://127.0.0.1:1\"\n\"IsLearner\" : true\n");
        assertThat(ctl.runExpectingFailure("member", "promote", id))
                .contains("Error: etcdserver: can only promote a learner member which is in sync with leader");
        assertThat(ctl.run("member", "update", id, "--peer-urls=http://127.0.0.1:2"))
                .matches("Member +" + id + " updated in cluster +[0-9a-f]+\n");
        JsonObject removed = JsonParser.parseString(ctl.run("member", "remove", id, "-w", "json"))
                .getAsJsonObject();
        assertThat(removed.getAsJsonArray("members")).hasSize(1);
        assertThat(removed.getAsJsonObject("header").has("revision")).isFalse();
        assertThat(ctl.run("member", "list")).isEqualTo(self);
        assertThat(ctl.runExpectingFailure("member", "remove", id)).contains("Error: etcdserver: member not found");
    }
}
