/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.proto.v1.LogResponse;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import java.time.Duration;
import java.util.Iterator;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Who is named as an author, and who may see that. */
@Timeout(300)
class AuthorsTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    @RegisterExtension
    final FreshServer server =
            new FreshServer(ServerKind.NIGHTJAR, SecurityMode.CERTIFICATE, "--bcrypt-cost=4").local();

    private static String authorOf(LogEntry entry) {
        return entry.getAuthor().getKind() + " " + entry.getAuthor().getName();
    }

    private static LogRequest.Builder logOf(String key) {
        LogRequest.Builder request = LogRequest.newBuilder();
        request.getRangeBuilder().setKey(ByteString.copyFromUtf8(key));
        return request;
    }

    private static Iterator<SubscribeResponse> subscribe(ApiClient api, boolean authors) {
        SubscribeRequest.Builder request =
                SubscribeRequest.newBuilder().setChangesAfter(1).setTimes(true).setAuthors(authors);
        request.addRangesBuilder().setKey(KEY);
        return SubscriptionGrpc.newBlockingStub(api.channel())
                .withDeadlineAfter(ApiClient.TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .subscribe(request.build());
    }

    private static Event nextEvent(Iterator<SubscribeResponse> responses) {
        SubscribeResponse response = responses.next();
        return response.hasChanges() ? response.getChanges().getEvents(0) : nextEvent(responses);
    }

    @Test
    void author_is_the_user_or_the_certificate_or_the_lease_that_expired() {
        ApiClient api = server.api();
        long start = System.currentTimeMillis();
        api.put("certificate", "");
        api.withToken("chosen").put("token without authentication", "");
        long expiring = api.grant(6);
        var _ = api.kv()
                .put(PutRequest.newBuilder().setKey(KEY).setLease(expiring).build());
        Await.until("the expiry", Duration.ofMinutes(1), () -> api.log(0).size() == 4);
        Accounts.addUser(api, "alice");
        ApiClient root = Accounts.enable(api);
        var _ = root.auth()
                .userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                        .setUser("alice")
                        .setRole("root")
                        .build());
        long revoked = root.grant(3600);
        var _ = api.kv()
                .put(PutRequest.newBuilder().setKey(KEY).setLease(revoked).build());
        var _ = Accounts.logIn(api, "alice")
                .lease()
                .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(revoked).build());

        assertThat(root.log(0))
                .allSatisfy(entry -> assertThat(entry.getTimeMs()).isBetween(start, System.currentTimeMillis()))
                .extracting(AuthorsTest::authorOf)
                .containsExactly(
                        "CERTIFICATE root",
                        "CERTIFICATE root",
                        "CERTIFICATE root",
                        "LEASE %016x".formatted(expiring),
                        "USER root",
                        "USER alice");
    }

    @Test
    void reader_sees_times_and_writer_also_sees_authors() {
        ApiClient api = server.api();
        api.put("k", "");
        Accounts.addRole(api, "read", Permission.Type.READ, "k", "l");
        Accounts.addRole(api, "write", Permission.Type.WRITE, "k", "l");
        Accounts.addUser(api, "reader", "read");
        Accounts.addUser(api, "writer", "read", "write");
        Accounts.addUser(api, "blind", "write");
        ApiClient root = Accounts.enable(api);
        ApiClient reader = Accounts.logIn(api, "reader");
        ApiClient writer = Accounts.logIn(api, "writer");
        LogEntry entry = root.log(0).getFirst();

        assertThat(writer.history().log(logOf("k").build()).getEntriesList()).containsExactly(entry);
        LogResponse hidden = reader.history().log(logOf("k").build());
        assertThat(hidden.getAuthorsHidden()).isTrue();
        assertThat(hidden.getEntriesList())
                .containsExactly(entry.toBuilder().clearAuthor().build());
        assertThatThrownBy(() -> reader.history().log(logOf("other").build()))
                .hasMessageContaining("permission denied");
        assertThatThrownBy(() ->
                        Accounts.logIn(api, "blind").history().log(logOf("k").build()))
                .hasMessageContaining("permission denied");

        Event event = nextEvent(subscribe(reader, false));
        assertThat(event.getTimeMs()).isEqualTo(entry.getTimeMs());
        assertThat(event.hasAuthor()).isFalse();
        assertThatThrownBy(() -> nextEvent(subscribe(reader, true))).hasMessageContaining("permission denied");

        Iterator<SubscribeResponse> withAuthors = subscribe(writer, true);
        assertThat(nextEvent(withAuthors).getAuthor()).isEqualTo(entry.getAuthor());
        writer.put("k", "");
        assertThat(nextEvent(withAuthors).getAuthor().getName()).isEqualTo("writer");
        var _ = root.auth()
                .userRevokeRole(AuthUserRevokeRoleRequest.newBuilder()
                        .setName("writer")
                        .setRole("write")
                        .build());
        root.put("k", "");
        assertThatThrownBy(() -> nextEvent(withAuthors)).hasMessageContaining("permission denied");
    }

    @Test
    void invalid_log_request_names_its_field() {
        assertThatThrownBy(() -> server.api().history().log(logOf("").build()))
                .hasMessageContaining("INVALID_ARGUMENT: range");
        assertThatThrownBy(
                        () -> server.api().history().log(logOf("k").setLimit(-1).build()))
                .hasMessageContainingAll("INVALID_ARGUMENT", "limit");
    }
}
