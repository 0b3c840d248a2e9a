/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.ctl.RevertTest.Run;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code --from-endpoints}. Each test has its own prefix on two shared servers. */
@SuppressWarnings("NullAway.Init") // set before the first test
class RevertFromCopyTest {
    private static final List<String> FLAGS = List.of("--heartbeat-interval=20", "--election-timeout=200");

    @TempDir
    private static Path directory;

    private static ServerUnderTest liveServer;
    private static ServerUnderTest copyServer;
    private static ApiClient live;
    private static ApiClient copy;
    private static String from;

    @BeforeAll
    static void start() {
        liveServer = ServerKind.NIGHTJAR.newLocalServer(directory.resolve("live"), FLAGS);
        liveServer.start();
        copyServer = ServerKind.NIGHTJAR.newLocalServer(directory.resolve("copy"), FLAGS);
        copyServer.start();
        live = new ApiClient(liveServer.endpoint());
        copy = new ApiClient(copyServer.endpoint());
        from = " --from-endpoints=" + copyServer.endpoint();
    }

    @AfterAll
    static void stop() {
        live.close();
        copy.close();
        liveServer.close();
        copyServer.close();
    }

    @Test
    void prefix_is_reverted_to_the_copy_even_if_the_revisions_are_equal_and_the_revert_can_be_undone() {
        while (live.revision() != copy.revision()) {
            (live.revision() < copy.revision() ? live : copy).put("filler", "");
        }
        copy.put("a/modified", "old");
        copy.put("a/deleted", "old");
        copy.put("a/same", "old");
        long old = copy.put("a0", "outside");
        live.put("a/modified", "new");
        live.put("a/same", "old");
        live.put("a/created", "new");
        long bad = live.put("a0", "kept");

        assertThat(ctl("diff a/" + from).out().lines())
                .containsExactly(
                        "+ \"a/created\" \"new\"", "- \"a/deleted\" \"old\"", "~ \"a/modified\" \"old\" -> \"new\"");
        assertThat(ctl("revert a/" + from).err()).contains("nothing was changed");
        assertThat(ctl("revert a/ -y" + from).out())
                .contains(
                        "From revision " + bad + " back to revision " + old + " of the copy: 2 to put, 1 to delete.",
                        "revert to revision " + bad + " without the --from-* flags.");
        assertThat(values("a")).containsExactly("a/deleted", "old", "a/modified", "old", "a/same", "old", "a0", "kept");
        assertThat(copy.revision()).isEqualTo(old);
        assertThat(ctl("revert a/ -y --to " + bad).code()).isZero();
        assertThat(values("a/")).containsExactly("a/created", "new", "a/modified", "new", "a/same", "old");
    }

    @Test
    void revision_or_time_refers_to_the_copy() {
        long first = copy.put("b/key", "first");
        long second = copy.put("b/key", "second");
        long before = live.put("b/key", "before");
        live.put("b/key", "live");

        assertThat(ctl("diff b/ --from " + first + " --to " + before + from).out())
                .isEqualTo("~ \"b/key\" \"first\" -> \"before\"\n");
        assertThat(ctl("diff b/ --from 2200-01-01" + from).out()).isEqualTo("~ \"b/key\" \"second\" -> \"live\"\n");
        assertThat(ctl("revert b/ -y --to " + first + from).code()).isZero();
        assertThat(values("b/")).containsExactly("b/key", "first");
        copy.compact(second);
        assertThat(ctl("revert b/ -y --to " + first + from).err())
                .contains("cannot read the copy at", "the oldest available revision is " + second);
    }

    @Test
    void guards_and_leases_are_those_of_the_live_cluster() {
        copy.lease().leaseGrant(grant(1));
        copy.kv().put(leasedPut("c/released"));
        copy.put("c/busy", "old");
        copy.put("c/deleted", "old");
        live.lease().leaseGrant(grant(1));
        live.kv().put(leasedPut("c/held")); // its lease has expired in the copy
        long bad = live.put("c/busy", "bad");
        InputStream in = RevertTest.typed("y\n", () -> live.put("c/busy", "concurrent"));

        Run run = RevertTest.ctl(liveServer, in, "revert c/ --max-txn-ops 1" + from);

        assertThat(values("c/")).containsExactly("c/busy", "concurrent", "c/deleted", "old", "c/held", "leased");
        assertThat(run.out())
                .contains(
                        "2 transactions",
                        "because they have or had a lease: 2.",
                        "\"c/busy\" is not reverted, because it has changed");
        assertThat(run.err()).contains("1 of 2 keys", "revision " + bad + " without the --from-* flags");
    }

    @Test
    void unreachable_copy_or_live_cluster_as_the_copy_changes_nothing() {
        long revision = live.put("d/key", "live");
        String nobody = "127.0.0.1:" + Ports.free();

        assertThat(ctl("revert d/ -y --command-timeout=5s --from-endpoints=" + nobody)
                        .err())
                .startsWith("Error: cannot read the copy at " + nobody + ": no connection")
                .hasLineCount(1);
        assertThat(ctl("revert d/ -y --to 1 --from-endpoints=localhost:" + liveServer.clientPort())
                        .err())
                .contains("lead to the same cluster");
        assertThat(ctl("revert d/ -y --to 1 --from-user=root:x").err()).contains("need --from-endpoints");
        assertThat(ctl("revert d/ -y --to 0" + from).err()).contains("--to needs a revision");
        assertThat(live.revision()).isEqualTo(revision);
    }

    @Test
    void copy_has_its_own_users() {
        copy.put("e/key", "old");
        for (String command : List.of("user add root:old", "user grant-role root root", "auth enable")) {
            assertThat(onCopy(command).code()).isZero();
        }
        try {
            assertThat(ctl("revert e/ -y" + from).err()).contains("cannot read the copy at", "user name is empty");
            assertThat(ctl("revert e/ -y --from-user=root --from-password=old" + from)
                            .code())
                    .isZero();
            assertThat(values("e/")).containsExactly("e/key", "old");
        } finally {
            onCopy("auth disable --user=root:old");
        }
    }

    private static LeaseGrantRequest grant(long id) {
        return LeaseGrantRequest.newBuilder().setID(id).setTTL(600).build();
    }

    private static PutRequest leasedPut(String key) {
        return ApiClient.putRequest(key, copyFromUtf8("leased")).toBuilder()
                .setLease(1)
                .build();
    }

    private static List<String> values(String prefix) {
        return ctl("get --prefix " + prefix).out().lines().toList();
    }

    private static Run onCopy(String command) {
        return RevertTest.ctl(copyServer, InputStream.nullInputStream(), command);
    }

    private static Run ctl(String command) {
        return RevertTest.ctl(liveServer, InputStream.nullInputStream(), command);
    }
}
