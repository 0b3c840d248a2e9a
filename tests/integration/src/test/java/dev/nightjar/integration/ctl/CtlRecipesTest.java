/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The commands of ctl that run on the Java client, beside etcdctl's. */
@Timeout(value = 15, unit = TimeUnit.MINUTES) // includes building etcdctl
@ParameterizedClass(name = "{0}")
@MethodSource("dev.nightjar.integration.support.driver.ServerKind#selected()")
@Tag("operations")
class CtlRecipesTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** A session must outlast a slow start of the client. */
    private static final String TTL = "--ttl=60";

    private final ServerUnderTest server;
    private final ApiClient api;
    private final List<Running> started = new ArrayList<>();

    CtlRecipesTest(ServerKind kind, @TempDir Path directory) {
        server = kind.newServer(directory, List.of());
        server.start();
        api = new ApiClient(server.endpoint());
    }

    @AfterEach
    void stop() {
        started.forEach(Running::interrupt);
        api.close();
        server.close();
    }

    /** A command in this JVM. Its output and its errors go to one stream. */
    private final class Running {
        final ByteArrayOutputStream output = new ByteArrayOutputStream();
        final CompletableFuture<Void> interrupted = new CompletableFuture<>();
        final CompletableFuture<Integer> exit;
        volatile boolean outputClosed;

        Running(String... arguments) {
            PrintStream stream = new PrintStream(output, false, StandardCharsets.UTF_8) {
                @Override
                public boolean checkError() {
                    return super.checkError() || outputClosed;
                }
            };
            Console console = new Console(
                    ClusterTool.environment(server.endpoint()),
                    InputStream.nullInputStream(),
                    stream,
                    stream,
                    System::nanoTime,
                    pause -> LockSupport.parkNanos(pause.toNanos()),
                    () -> null,
                    action -> {
                        var _ = interrupted.thenRun(action);
                    });
            exit = CompletableFuture.supplyAsync(() -> Ctl.run(arguments, console), Thread::startVirtualThread);
            started.add(this);
        }

        String text() {
            return output.toString(StandardCharsets.UTF_8);
        }

        Running await(String text) {
            Await.until("the output " + text, TIMEOUT, () -> exit.isDone() || text().contains(text));
            assertThat(text()).contains(text);
            return this;
        }

        int interrupt() {
            interrupted.complete(null);
            return awaitExit();
        }

        int awaitExit() {
            return exit.orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
        }
    }

    private List<KeyValue> queue() {
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("jobs/"))
                        .setRangeEnd(ByteString.copyFromUtf8("jobs0"))
                        .build())
                .getKvsList();
    }

    @ParameterizedTest
    @EnumSource
    void program_gets_the_key_and_the_revision_and_its_exit_code_is_passed_on(ClusterTool tool) {
        Commands.Result result = tool.tryRun(
                server.endpoint(), "lock", "jobs", TTL, "--", "sh", "-c", "echo $ETCD_LOCK_KEY $ETCD_LOCK_REV; exit 7");

        assertThat(result.output()).matches("jobs/[0-9a-f]+ 2\n");
        assertThat(result.errors()).isEqualTo("Error: exit status 7\n");
        assertThat(result.exitCode()).isEqualTo(7);
        assertThat(queue()).isEmpty();
    }

    @Test
    void lock_is_held_until_interrupted_and_an_interrupted_waiter_leaves() {
        Running holder = new Running("lock", "jobs", TTL).await("\n\n");
        Running waiter = new Running("lock", "jobs", TTL);
        Await.until("the waiter", TIMEOUT, () -> queue().size() == 2);

        assertThat(waiter.interrupt()).isOne();
        assertThat(waiter.text()).isEqualTo("Error: context canceled\n");
        assertThat(holder.text()).isEqualTo(queue().getFirst().getKey().toStringUtf8() + "\n\n");
        assertThat(holder.interrupt()).isZero();
        assertThat(queue()).isEmpty();
    }

    @Test
    void holder_and_waiter_fail_when_their_leases_end() {
        Running holder = new Running("lock", "jobs", TTL, "-w", "json").await("\"cluster_id\"");
        Running waiter = new Running("lock", "jobs", TTL);
        Await.until("the waiter", TIMEOUT, () -> queue().size() == 2);

        queue().stream()
                .sorted(Comparator.comparingLong(KeyValue::getCreateRevision).reversed())
                .forEach(entry -> api.lease()
                        .leaseRevoke(LeaseRevokeRequest.newBuilder()
                                .setID(entry.getLease())
                                .build()));

        for (Running command : List.of(holder, waiter)) {
            assertThat(command.awaitExit()).isOne();
            assertThat(command.text()).endsWith("Error: session expired\n");
        }
    }

    /** Enables authentication with a user {@code u} for the locks, and returns a client of root. */
    private ApiClient enableAuth() {
        Accounts.addRole(api, "locks", Permission.Type.READWRITE, "a", "z");
        Accounts.addUser(api, "u", "locks");
        return Accounts.enable(api);
    }

    @Test
    void holder_that_may_no_longer_read_its_key_fails_with_the_cause() {
        ApiClient admin = enableAuth();
        Running job = new Running("--user=u:u", "lock", "jobs", TTL, "--", "sh", "-c", "echo started; sleep 600");
        job.await("started");
        Running leader = new Running("--user=u:u", "elect", "leaders", "me").await("me\n");

        var _ = admin.auth()
                .roleDelete(AuthRoleDeleteRequest.newBuilder().setRole("locks").build());
        var _ = admin.kv()
                .deleteRange(DeleteRangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("a"))
                        .setRangeEnd(ByteString.copyFromUtf8("z"))
                        .build());

        for (Running command : List.of(job, leader)) {
            assertThat(command.awaitExit()).isOne();
            assertThat(command.text()).contains("Error: cannot read the key: etcdserver: permission denied");
        }
        assertThat(job.text()).endsWith("the program was stopped\n");
    }

    @Test
    void password_change_during_the_program_loses_the_lock(@TempDir Path directory) throws IOException {
        ApiClient admin = enableAuth();
        Path done = directory.resolve("done");
        String script = "echo started; until [ -e " + done + " ]; do sleep 0.01; done";
        Running job = new Running("--user=u:u", "lock", "jobs", TTL, "--", "sh", "-c", script).await("started");

        var _ = admin.auth()
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName("u")
                        .setPassword("new")
                        .build());
        Files.createFile(done);

        assertThat(job.awaitExit()).isOne();
        assertThat(job.text()).contains("authentication failed", "the lock was lost");
    }

    @Test
    void observer_prints_each_leader_and_proposal_once_across_a_restart() {
        Running first = new Running("elect", "jobs", "first").await("first\n");
        Running observer = new Running("elect", "--listen", "jobs").await("first\n");
        KeyValue leader = queue().getFirst();
        Running second = new Running("elect", "jobs", "second");
        // A candidate that misses the response to its put replaces its key, so wait until it watches the queue.
        // The leader and the observer have one watcher each.
        Await.until(
                "a watch of the second candidate",
                TIMEOUT,
                () -> ServerHttp.metric(server, "etcd_debugging_mvcc_watcher_total") > 2);
        server.kill();
        server.start();
        api.resetBackoff();
        for (String proposal : List.of("again", "and again")) {
            Await.untilSuccess(
                    "a proposal",
                    TIMEOUT,
                    () -> api.kv()
                            .put(PutRequest.newBuilder()
                                    .setKey(leader.getKey())
                                    .setValue(ByteString.copyFromUtf8(proposal))
                                    .setIgnoreLease(true)
                                    .build()));
        }

        assertThat(first.interrupt()).isZero();

        String key = leader.getKey().toStringUtf8();
        String elected = second.await("second\n").text();
        assertThat(observer.await("second\n").text())
                .isEqualTo("%1$s\nfirst\n%1$s\nagain\n%1$s\nand again\n%2$s".formatted(key, elected));
        assertThat(observer.interrupt()).isZero();
    }

    @Test
    void subscription_resumes_after_a_restart_and_ends_with_its_output() {
        api.put("a", "1");
        Running subscriber = new Running("subscribe", "a").await("SYNCED");
        server.kill();
        subscriber.await("reconnecting");
        server.start();
        subscriber.await("subscription connected");
        api.resetBackoff();
        Await.untilSuccess("a read", TIMEOUT, api::revision);
        api.put("a", "2");

        assertThat(subscriber.await("REVISION 3").text()).isEqualTo("""
                RESET INITIAL
                a
                1
                SYNCED 2
                subscription interrupted; reconnecting
                subscription connected
                PUT
                a
                2
                REVISION 3
                """);
        subscriber.outputClosed = true;
        api.put("a", "3");
        assertThat(subscriber.awaitExit()).isEqualTo(6);
    }
}
