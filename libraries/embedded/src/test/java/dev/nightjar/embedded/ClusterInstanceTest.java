/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import dev.nightjar.Event;
import dev.nightjar.LocalCache;
import dev.nightjar.Nightjar;
import dev.nightjar.StartException;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.UnavailableException;
import dev.nightjar.Watch;
import dev.nightjar.config.ServerConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

class ClusterInstanceTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @TempDir
    Path directory;

    private final List<Nightjar> started = new ArrayList<>();
    private final Logger logger = (Logger) LoggerFactory.getLogger(MemberRunner.class);
    private final List<String> log = new CopyOnWriteArrayList<>();
    private final AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            log.add(event.getFormattedMessage());
        }
    };

    @BeforeEach
    void captureLog() {
        appender.start();
        logger.addAppender(appender);
    }

    @AfterEach
    void closeAll() {
        logger.detachAppender(appender);
        started.forEach(Nightjar::close);
        eventually()
                .untilAsserted(() -> assertThat(Thread.getAllStackTraces().keySet())
                        .noneMatch(thread -> thread.getName().matches("nightjar-(instance|client).*")));
    }

    static ConditionFactory eventually() {
        return await().atMost(TIMEOUT).pollInterval(Duration.ofMillis(20));
    }

    /** Returns addresses whose two ports are free, and below those that outgoing connections use. */
    static List<String> freeAddresses(int count) {
        List<String> addresses = new ArrayList<>();
        InetAddress loopback = InetAddress.getLoopbackAddress();
        for (int port = ThreadLocalRandom.current().nextInt(3000, 6000); addresses.size() < count; port += 2) {
            try (ServerSocket client = new ServerSocket(port, 1, loopback);
                    ServerSocket peer = new ServerSocket(client.getLocalPort() + 1, 1, loopback)) {
                addresses.add("127.0.0.1:" + peer.getLocalPort());
            } catch (IOException inUse) {
                assertThat(port).as("%s", inUse).isLessThan(7000);
            }
        }
        return addresses;
    }

    private Nightjar.Builder builder(String name, List<String> members) {
        return members.isEmpty() ? strict(name, members) : strict(name, members).allowPlaintext();
    }

    private Nightjar.Builder strict(String name, List<String> members) {
        return Nightjar.builder()
                .dataDirectory(directory.resolve(name))
                .members(members)
                .requestTimeout(TIMEOUT);
    }

    private Nightjar start(Nightjar.Builder builder) {
        Nightjar instance = builder.start();
        started.add(instance);
        return instance;
    }

    private static void assertStartFails(Nightjar.Builder builder, String... messages) {
        assertThatThrownBy(builder::start).isInstanceOf(StartException.class).hasMessageContainingAll(messages);
    }

    @Test
    @Tag("full")
    void instances_start_in_order_form_a_cluster_and_serve_one_that_is_not_listed() {
        List<String> members = freeAddresses(3);
        Nightjar client = start(builder("client", members).self("elsewhere"));
        Nightjar first = start(builder("0", members).self(members.get(0)));

        assertThat(client.unavailableReason()).isPresent();
        assertThat(first.unavailableReason().orElseThrow()).contains("this member is empty", members.get(2));
        assertThatThrownBy(
                        () -> first.store().withTimeout(Duration.ofMillis(200)).put("a", "0"))
                .isExactlyInstanceOf(UnavailableException.class)
                .hasMessageContaining("this member is empty");

        Nightjar second = start(builder("1", members).self(members.get(1)));
        Nightjar third = start(builder("2", members).self(members.get(2)));
        client.store().put("a", "1");
        for (Nightjar instance : List.of(first, second, third, client)) {
            assertThat(instance.store().get("a")).isPresent();
            eventually().until(() -> instance.unavailableReason().isEmpty());
        }
        assertThat(directory.resolve("client")).doesNotExist();

        // A removed member does not join again, and its store keeps working.
        Nightjar removed = third.isLeader() ? second : third;
        String id = removed.memberId();
        URI peerUrl = removed.peerEndpoints().getFirst();
        eventually().ignoreException(UnavailableException.class).untilAsserted(() -> client.removeMember(id));
        eventually().until(() -> removed.peerEndpoints().isEmpty());
        assertThat(removed.members()).hasSize(2);
        assertThat(removed.stopped()).isNotDone();

        // Nor after a restart, until it is added again.
        int index = removed.equals(third) ? 2 : 1;
        removed.close();
        Nightjar restarted = start(builder("" + index, members).self(members.get(index)));
        assertThat(restarted.store().get("a")).isPresent();
        assertThat(restarted.members()).hasSize(2);
        assertThat(log)
                .filteredOn(message -> message.startsWith("the member was removed"))
                .hasSize(2)
                .allSatisfy(message -> assertThat(message).contains("addMember"));
        eventually().ignoreException(UnavailableException.class).untilAsserted(() -> client.addMember(peerUrl));
        eventually().until(() -> !restarted.peerEndpoints().isEmpty());
        assertThat(restarted.store().get("a")).isPresent();
        restarted.close();

        Nightjar lost = removed.equals(third) ? second : third;
        lost.close();
        eventually()
                .untilAsserted(() -> assertThat(first.unavailableReason())
                        .hasValueSatisfying(reason -> assertThat(reason).contains("no leader")));

        // An empty replacement cannot join without a quorum, and names the remedy as an application sets it.
        Nightjar empty = start(builder("empty", members).self(members.get(lost.equals(second) ? 1 : 2)));
        eventually()
                .untilAsserted(() -> assertThat(empty.unavailableReason().orElseThrow())
                        .contains("nightjar.embedded.flags.force-new-cluster=true"));
    }

    @Test
    @Tag("full")
    void fencing_tokens_rise_after_a_forced_recovery_and_after_all_directories_are_lost() {
        List<String> members = freeAddresses(2);
        long original = tokenOf(startAll("old", members));
        long forced = tokenOf(
                List.of(start(builder("old0", members).self(members.get(0)).flag("force-new-cluster", "true"))));
        long empty = tokenOf(startAll("new", members));

        assertThat(List.of(original, forced, empty)).isSorted().doesNotHaveDuplicates();
    }

    private List<Nightjar> startAll(String prefix, List<String> members) {
        List<Nightjar> instances = members.stream()
                .map(member ->
                        start(builder(prefix + members.indexOf(member), members).self(member)))
                .toList();
        eventually()
                .until(() -> instances.stream()
                        .allMatch(each -> each.unavailableReason().isEmpty()));
        return instances;
    }

    /** Returns the create revision of a new key, as a lock does, and closes the instances. */
    private static long tokenOf(List<Nightjar> instances) {
        long token =
                instances.get(0).store().put("lock/" + UUID.randomUUID(), "").revision();
        instances.forEach(Nightjar::close);
        return token;
    }

    @Test
    @Tag("full")
    void streams_resume_after_the_member_has_stopped_itself() {
        Nightjar instance = start(builder("data", List.of()));
        Store store = instance.store();
        List<Event> events = new CopyOnWriteArrayList<>();
        store.watch(Watch.prefix("a"), batch -> events.addAll(batch.events()));
        LocalCache cache = store.cache(Subscription.prefix("a"));
        long first = store.put("a", "1").revision();
        eventually().until(() -> events.size() == 1);

        ((ClusterInstance) instance).requireMember().server().stopped().complete(new IOException("disk error"));
        eventually().until(() -> instance.unavailableReason().orElse("").contains("starting again"));

        store.put("a", "2");
        eventually().until(() -> events.size() == 2 && cache.revision() == first + 1);
        assertThat(events).map(Event::revision).containsExactly(first, first + 1);
        assertThat(instance.stopped()).isNotDone();

        instance.close();
        assertThat(instance.stopped()).isCompleted();
        assertThatThrownBy(() -> store.get("a")).hasMessage("etcdserver: server stopped");
    }

    @Test
    @Tag("full")
    void an_empty_instance_follows_the_changes_of_dns() {
        AtomicBoolean resolvesHere = new AtomicBoolean(true);
        var config = new InstanceConfig(
                MemberList.parse(List.of(freeAddresses(1).get(0), "other.invalid")),
                "",
                true,
                Map.of("data-dir", directory.toString()),
                host -> host.equals("127.0.0.1") && resolvesHere.get());
        Nightjar instance = ClusterInstance.start(config, TIMEOUT, TIMEOUT);
        started.add(instance);
        Callable<String> reason = () -> instance.unavailableReason().orElseThrow();
        assertThat(instance.unavailableReason().orElseThrow()).contains("this member is empty");

        resolvesHere.set(false);
        eventually().until(reason, text -> text.contains("no member is available"));

        resolvesHere.set(true);
        eventually().until(reason, text -> text.contains("this member is empty"));
    }

    @Test
    void an_instance_gives_up_on_a_member_that_cannot_run_in_this_jvm() {
        Nightjar instance = start(builder("data", List.of()));

        ((ClusterInstance) instance).requireMember().server().stopped().complete(new NoClassDefFoundError("Broken"));

        assertThat(instance.stopped()).failsWithin(TIMEOUT).withThrowableThat().withMessageContaining("Broken");
        assertThat(instance.unavailableReason().orElseThrow()).contains("not started again");
    }

    @Test
    void a_single_member_has_the_defaults_of_a_guest() throws Exception {
        Nightjar instance = start(builder("data", List.of()));
        assertThat(instance.endpoints()).isEmpty();
        assertThat(instance.peerEndpoints()).isEmpty();
        assertThat(instance.unavailableReason()).isEmpty();

        var config =
                new InstanceConfig(MemberList.parse(List.of()), "", false, Map.of("data-dir", "data"), host -> false);
        ServerConfig server = Defaults.apply(config.memberFlags(null));
        assertThat(server.storage().compaction().retention())
                .isEqualTo(Duration.ofMinutes(10).toNanos());
        assertThat(config.memberFlags(null)).containsEntry("memory-budget-bytes", "67108864");
    }

    @Test
    void a_directory_is_not_used_for_another_member() {
        List<String> members = freeAddresses(3);
        start(builder("data", List.of())).close();

        assertStartFails(builder("data", members).self(members.get(0)), "has the data of a single member");
        assertStartFails(builder("data", members).self("elsewhere"), "Keep the directory");

        Nightjar member = start(builder("listed", members.subList(0, 1)));
        member.store().put("a", "1");
        member.close();
        assertStartFails(builder("listed", List.of()), "is configured as a single member", "Keep the directory");
        assertStartFails(builder("listed", members).self(members.get(1)), "its own directory", "Keep the directory");
        Path pem = directory.resolve("unread.pem");
        assertStartFails(builder("listed", members.subList(1, 2)).peerTls(pem, pem, pem), "configured as https:");
    }

    @Test
    void mistakes_that_no_other_instance_can_correct_fail_the_start() {
        List<String> members = freeAddresses(2);
        assertStartFails(strict("a", List.of("a.invalid", "b.invalid")), "need TLS", "allow-plaintext");
        assertStartFails(strict("a", members).self(members.get(0)), "need TLS", "loopback");
        assertStartFails(strict("a", members).flag("peer-cert-file", "no-authority.pem"), "need TLS");
        assertStartFails(builder("a", members).name("a"), "is derived from the list");
        assertStartFails(builder("a", List.of()).self("a"), "no members are listed");
        assertStartFails(builder("a", List.of()).allowPlaintext(), "no members are listed");
        assertStartFails(builder("a", List.of()).flag("no-such-flag", "1"), "no-such-flag");
        assertStartFails(Nightjar.builder().members(members), "needs a data directory");
        Path missing = directory.resolve("missing.pem");
        assertStartFails(builder("a", members).self("elsewhere").peerTls(missing, missing, missing), "missing.pem");
        assertStartFails(builder("a", members).self(members.get(0)).peerTls(missing, missing, missing), "missing.pem");

        start(builder("a", members).self(members.get(0)));
        assertStartFails(builder("b", members).self(members.get(0)), "in use");
    }
}
