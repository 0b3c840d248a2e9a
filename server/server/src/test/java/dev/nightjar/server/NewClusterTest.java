/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.bootstrap.Bootstrap;
import dev.nightjar.bootstrap.BootstrapException;
import dev.nightjar.bootstrap.Bootstrapper;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.server.http.PeerHandler;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
final class NewClusterTest {
    /** Nothing listens on port 1. */
    private static final String THREE = "infra1=http://127.0.0.1:1,infra2=http://localhost:1,infra3=http://127.0.0.2:1";

    @TempDir
    Path directory;

    private ServerConfig config(String name, String url, String cluster) throws Exception {
        return ServerConfig.of(new HashMap<>(Map.of(
                "data-dir", directory.resolve(name).toString(),
                "name", name,
                "initial-advertise-peer-urls", url,
                "initial-cluster", cluster)));
    }

    @Test
    void all_members_derive_the_same_cluster_and_are_voters() throws Exception {
        List<Bootstrap> all = new ArrayList<>();
        all.add(Bootstrapper.resolve(config("infra1", "http://127.0.0.1:1", THREE)));
        all.add(Bootstrapper.resolve(config("infra2", "http://localhost:1", THREE)));
        all.add(Bootstrapper.resolve(config("infra3", "http://127.0.0.2:1", THREE)));

        assertThat(all)
                .extracting(Bootstrap::members)
                .containsOnly(all.getFirst().members());
        assertThat(all)
                .extracting(bootstrap -> bootstrap.identity().clusterId())
                .containsOnly(all.getFirst().identity().clusterId());
        List<MemberId> ids = all.stream()
                .map(bootstrap -> bootstrap.identity().memberId())
                .sorted()
                .toList();
        assertThat(new HashSet<>(ids)).hasSize(3);
        assertThat(all).allSatisfy(bootstrap -> assertThat(bootstrap.voters()).isEqualTo(ids));
        assertThat(all.getFirst().members())
                .extracting(Member::getName)
                .containsExactlyInAnyOrder("infra1", "infra2", "infra3");
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void initial_cluster_must_match_the_local_member() {
        assertThatThrownBy(() -> Bootstrapper.resolve(config("x", "http://127.0.0.1:1", THREE)))
                .isInstanceOf(BootstrapException.class)
                .hasMessage("couldn't find local name \"x\" in the initial cluster configuration");
        assertThatThrownBy(() -> Bootstrapper.resolve(config("infra1", "http://127.0.0.1:2", THREE)))
                .isInstanceOf(BootstrapException.class)
                .hasMessage("--initial-cluster has infra1=http://127.0.0.1:1 but missing from"
                        + " --initial-advertise-peer-urls=http://127.0.0.1:2");
    }

    @Test
    void member_that_lost_its_data_is_not_bootstrapped_again() throws Exception {
        List<Member> known = new ArrayList<>();
        try (FakePeer peer = new FakePeer(new PeerHandler(() -> known, _ -> false, "1", () -> "3.7.0"), null)) {
            ServerConfig config =
                    config("a", "http://127.0.0.1:1", "a=http://127.0.0.1:1,b=http://127.0.0.1:2,b=" + peer.url());
            Bootstrap bootstrap = Bootstrapper.resolve(config);
            known.addAll(bootstrap.members());
            assertThat(Bootstrapper.resolve(config)).isEqualTo(bootstrap);

            known.replaceAll(
                    member -> member.toBuilder().addClientURLs("http://h:1").build());
            assertThatThrownBy(() -> Bootstrapper.resolve(config))
                    .hasMessageStartingWith(
                            "member " + bootstrap.identity().memberId() + " has already been bootstrapped");
        }
    }

    @Test
    void interrupted_bootstrap_resumes_from_the_stored_identity() throws Exception {
        Path data = Files.createDirectory(directory.resolve("a"));
        ServerConfig singleMember = config("a", "http://127.0.0.1:1", "a=http://127.0.0.1:1");
        Identity initialVoter = Bootstrapper.resolve(singleMember).identity();
        ServerConfig changed = config("a", "http://127.0.0.1:1", THREE);

        writeIdentity(data, initialVoter);
        assertThat(Bootstrapper.resolve(changed))
                .isEqualTo(new Bootstrap(initialVoter, List.of(initialVoter.memberId()), List.of()));

        Identity joiner = new Identity(5, initialVoter.memberId());
        writeIdentity(data, joiner);
        assertThat(Bootstrapper.resolve(changed)).isEqualTo(new Bootstrap(joiner, List.of(), List.of()));
    }

    private static void writeIdentity(Path data, Identity identity) throws IOException {
        Files.writeString(
                Files.createDirectories(data.resolve("member")).resolve("format"),
                "nightjar 1\ncluster " + Long.toHexString(identity.clusterId()) + "\nmember " + identity.memberId()
                        + "\n");
    }
}
