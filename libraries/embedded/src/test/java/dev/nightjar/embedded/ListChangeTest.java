/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import static dev.nightjar.embedded.ClusterInstanceTest.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.KeyRange;
import dev.nightjar.Member;
import dev.nightjar.Nightjar;
import dev.nightjar.StartException;
import dev.nightjar.UnavailableException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Changes the list of running instances. A letter stands for an address, and a text for a list. */
@Tag("java-client")
class ListChangeTest {
    @TempDir
    Path directory;

    private final List<String> addresses = ClusterInstanceTest.freeAddresses(6);
    private final Map<Character, Nightjar> running = new TreeMap<>();
    private final List<String> acknowledged = new ArrayList<>();

    @AfterEach
    void stopAll() {
        running.values().forEach(Nightjar::close);
        running.clear();
    }

    @Test
    void a_dead_member_is_replaced_stays_out_with_its_old_list_and_returns_in_a_rollback() {
        form("abc");
        stop('b');
        start('d', "adc");
        awaitVoters("abcd");
        awaitHealth('a', 4, 0, "have not reported the same list");
        start('a', "adc");
        write();
        start('c', "adc");
        awaitVoters("acd");
        awaitHealth('a', 3, 1, "");

        stop('a');
        write();
        start('a', "adc");

        start('b', "abc");
        write();
        assertThat(instance('b').peerEndpoints()).isEmpty();
        awaitVoters("acd");

        roll("acd", "abc");
        awaitVoters("abc");
        eventually().until(() -> instance('d').peerEndpoints().isEmpty());
        write();
    }

    @Test
    void a_rolling_restart_removes_the_leader_and_a_majority_and_adds_them_again() {
        form("abc");
        roll("abc", "c"); // c restarts last, so another member leads
        awaitVoters("c");
        eventually().until(() -> instance('a').peerEndpoints().isEmpty());
        roll("a", "c");

        for (char host : new char[] {'a', 'b', 'c'}) {
            start(host, "abc");
        }
        awaitVoters("abc");
        write();
    }

    @Test
    void all_hosts_are_renamed_at_once_and_back_one_at_a_time() throws IOException {
        form("abc");
        List<String> ids = ids();
        stopAll();
        for (int i = 0; i < 3; i++) {
            rename("abc".charAt(i), "def".charAt(i), "def");
        }
        awaitVoters("def");
        write();

        for (int i = 0; i < 3; i++) {
            rename("def".charAt(i), "abc".charAt(i), "abc");
            awaitMember("abc".charAt(i));
            write();
        }
        awaitVoters("abc");
        assertThat(ids()).isEqualTo(ids);
    }

    @Test
    void a_directory_is_lost_while_all_hosts_are_renamed() throws IOException {
        form("abc");
        stopAll();
        start('f', "def");
        rename('a', 'd', "def");
        rename('b', 'e', "def");

        awaitVoters("def");
        write();
    }

    @Test
    void copies_of_a_directory_do_not_become_a_second_member_or_cluster() throws IOException {
        form("a");
        stop('a');
        copy('a', 'd');
        start('a', "a");
        awaitMember('a');
        assertThatThrownBy(() -> start('d', "d"))
                .isInstanceOf(StartException.class)
                .hasMessageContaining("is still running at http://" + address('a'));

        stop('a');
        start('d', "def");
        eventually()
                .untilAsserted(() ->
                        assertThat(instance('d').unavailableReason().orElse("")).contains("list only this member"));
        start('d', "d");
        awaitVoters("d");
        write();
    }

    @Test
    void a_member_refuses_a_list_whose_instances_would_form_a_second_cluster() {
        form("a");

        assertThatThrownBy(() -> start('a', "def"))
                .isInstanceOf(StartException.class)
                .hasMessageContainingAll("second cluster", address('a'));
        start('a', "a");
        write();
    }

    private String address(int host) {
        return addresses.get(host - 'a');
    }

    private Path data(char host) {
        return directory.resolve(String.valueOf(host));
    }

    private Nightjar instance(char host) {
        return Objects.requireNonNull(running.get(host));
    }

    private void form(String list) {
        list.chars().forEach(host -> start((char) host, list));
        awaitVoters(list);
        write();
    }

    /** Restarts the instance if it is running. */
    private void start(char host, String list) {
        stop(host);
        running.put(
                host,
                Nightjar.builder()
                        .dataDirectory(data(host))
                        .members(list.chars().mapToObj(this::address).toList())
                        .self(address(host))
                        .allowPlaintext()
                        .requestTimeout(Duration.ofSeconds(20))
                        .start());
    }

    private void stop(char host) {
        Nightjar instance = running.remove(host);
        if (instance != null) {
            instance.close();
        }
    }

    /** Restarts one instance at a time, and requires that the others accept writes meanwhile. */
    private void roll(String hosts, String list) {
        for (int i = 0; i < hosts.length(); i++) {
            stop(hosts.charAt(i));
            write();
            start(hosts.charAt(i), list);
            write();
        }
    }

    private void rename(char from, char to, String list) throws IOException {
        stop(from);
        Files.move(data(from), data(to));
        start(to, list);
    }

    private void copy(char from, char to) throws IOException {
        try (Stream<Path> files = Files.walk(data(from))) {
            for (Path file : files.toList()) {
                Files.copy(file, data(to).resolve(data(from).relativize(file)));
            }
        }
    }

    /** Writes through each running instance, which must also see all earlier writes. */
    private void write() {
        for (Nightjar instance : running.values()) {
            String key = "key-" + acknowledged.size();
            eventually().ignoreExceptionsInstanceOf(UnavailableException.class).untilAsserted(() -> {
                instance.store().put(key, "");
                assertThat(instance.store().range(KeyRange.all()).entries())
                        .map(entry -> entry.key().toString())
                        .containsAll(acknowledged);
            });
            acknowledged.add(key);
        }
    }

    private List<Member> members() {
        return running.values().iterator().next().members();
    }

    private List<String> ids() {
        return members().stream().map(Member::id).toList();
    }

    private void awaitHealth(char host, int voters, int toleratedFailures, String pendingChange) {
        eventually()
                .untilAsserted(() -> assertThat(instance(host).clusterHealth()).hasValueSatisfying(health -> {
                    assertThat(health.voters()).isEqualTo(voters);
                    assertThat(health.toleratedFailures()).isEqualTo(toleratedFailures);
                    assertThat(health.pendingChange().isEmpty()).isEqualTo(pendingChange.isEmpty());
                    assertThat(health.pendingChange().orElse("")).contains(pendingChange);
                }));
    }

    private void awaitMember(char host) {
        eventually().until(() -> !instance(host).peerEndpoints().isEmpty());
    }

    private void awaitVoters(String hosts) {
        eventually()
                .ignoreExceptionsInstanceOf(UnavailableException.class)
                .untilAsserted(() -> assertThat(members())
                        .noneMatch(Member::learner)
                        .map(member -> member.peerUrls().getFirst().getAuthority())
                        .containsExactlyInAnyOrderElementsOf(
                                hosts.chars().mapToObj(this::address).toList()));
    }
}
