/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.InvalidRequestException;
import dev.nightjar.NoSpaceException;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.ResponseTooLargeException;
import dev.nightjar.UnavailableException;
import dev.nightjar.proto.etcdserverpb.AuthenticateResponse;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Retries, deadlines and logins, against a member with scripted responses. */
class RpcTest {
    private static final Duration TIMEOUT = ofSeconds(5);
    private static final Status RESET = Status.UNAVAILABLE.withDescription("connection reset");
    private static final Status NO_LEADER = Status.UNAVAILABLE.withDescription("etcdserver: no leader");
    private static final Status STALE = Status.UNAUTHENTICATED.withDescription(Errors.INVALID_TOKEN);
    private static final Request READ = request(Request.Kind.IDEMPOTENT);
    private static final Request WRITE = request(Request.Kind.WRITE);

    private final SimulatedScheduler clock = new SimulatedScheduler(SimulatedScheduler.SEED);
    private final Member member = new Member();
    private final Rpc rpc = new Rpc(member, clock.threads(), TIMEOUT);

    @ParameterizedTest
    @CsvSource({
        "UNAVAILABLE, connection reset",
        "UNAVAILABLE, etcdserver: leader changed",
        "UNAVAILABLE, etcdserver: request timed out",
        "UNAVAILABLE, HTTP status code 502",
        "INTERNAL, RST_STREAM closed stream",
        "UNKNOWN, context deadline exceeded"
    })
    void ambiguous_error_repeats_a_read_but_not_a_write(Status.Code code, String text) {
        member.fail(2, code.toStatus().withDescription(text));
        assertThatThrownBy(() -> rpc.call(WRITE)).isInstanceOf(OutcomeUnknownException.class);
        clock.advance(TIMEOUT);
        assertThat(member.attempts).hasSize(1);

        var _ = rpc.call(READ);
        assertThat(member.attempts).hasSize(3);
    }

    @Test
    void write_is_repeated_if_it_was_refused_or_never_sent() {
        member.fail(1, NO_LEADER);
        member.script.add(new ScriptedCall(null, RESET, false));
        var _ = rpc.call(WRITE);
        assertThat(member.attempts).hasSize(3);
    }

    @Test
    void permanent_error_is_not_retried() {
        member.fail(1, Status.INVALID_ARGUMENT);
        assertThatThrownBy(() -> rpc.call(READ)).isInstanceOf(InvalidRequestException.class);
    }

    /** A server's limit is 2 GiB, so any other one is that of a proxy which forwards the request. */
    @Test
    void message_that_is_too_large_to_send_is_the_request_or_the_response() {
        String text = "trying to send message larger than max ";
        member.fail(1, Status.RESOURCE_EXHAUSTED.withDescription(text + "(1600008 vs. 1572864)"));
        assertThatThrownBy(() -> rpc.call(WRITE)).isInstanceOf(InvalidRequestException.class);

        member.fail(1, Status.RESOURCE_EXHAUSTED.withDescription("grpc: " + text + "(2147483648 vs. 2147483647)"));
        assertThatThrownBy(() -> rpc.call(WRITE))
                .isInstanceOf(ResponseTooLargeException.class)
                .hasMessageContaining("executed");
    }

    @Test
    void write_to_a_store_whose_memory_is_full_is_refused_for_good() {
        member.fail(1, Status.RESOURCE_EXHAUSTED.withDescription("nightjar: not enough memory for the key index"));
        assertThatThrownBy(() -> rpc.call(WRITE)).isInstanceOf(NoSpaceException.class);
    }

    @Test
    void read_is_repeated_if_the_server_is_only_short_of_memory() {
        member.fail(1, Status.RESOURCE_EXHAUSTED.withDescription("etcdserver: no memory for the response"));
        var _ = rpc.call(READ);
        assertThat(member.attempts).hasSize(2);
    }

    @Test
    void router_without_failover_gets_no_retries() {
        member.fail(1, RESET);
        assertThatThrownBy(() -> new Rpc(() -> member, clock.threads(), TIMEOUT).call(READ))
                .hasMessage("connection reset");
    }

    @Test
    void retries_back_off_up_to_a_limit_and_end_at_the_deadline() {
        member.fail(1000, NO_LEADER);
        assertThatThrownBy(() -> rpc.call(WRITE))
                .isExactlyInstanceOf(UnavailableException.class)
                .hasMessageEndingWith("last error: etcdserver: no leader");
        assertThat(clock.elapsed()).isEqualTo(TIMEOUT);
        clock.advance(TIMEOUT);

        List<Duration> times = member.attempts.stream().map(Attempt::time).toList();
        assertThat(times.getLast()).isBetween(TIMEOUT.minusMillis(400), TIMEOUT);
        for (int i = 1; i < times.size(); i++) {
            long boundMillis = Math.min(5L << i, 400);
            assertThat(times.get(i).minus(times.get(i - 1)).toMillis()).isBetween(boundMillis / 2, boundMillis);
        }
    }

    @ParameterizedTest
    @CsvSource({"IDEMPOTENT, false", "WRITE, true"})
    void call_without_a_response_is_cancelled_at_the_deadline(Request.Kind kind, boolean outcomeUnknown) {
        ScriptedCall call = member.hang();
        var result = rpc.start(request(kind));
        clock.advance(TIMEOUT.minusNanos(1));
        assertThat(result).isNotDone();

        clock.advance(Duration.ofNanos(1));
        assertThat(RpcException.of(result.exceptionNow()).isOutcomeUnknown()).isEqualTo(outcomeUnknown);
        assertThat(call.status()).isEqualTo(Status.CANCELLED);
    }

    @ParameterizedTest
    @CsvSource({"IDEMPOTENT, 1", "PAGE, 2"})
    void only_a_page_gets_more_time_while_it_arrives(Request.Kind kind, int timeouts) {
        member.hang().arrivingBytes = 1;
        assertThatThrownBy(() -> rpc.call(request(kind))).hasMessage(Errors.TIMEOUT);
        assertThat(clock.elapsed()).isEqualTo(TIMEOUT.multipliedBy(timeouts));
    }

    @Test
    void cancelled_write_is_not_sent_after_its_backoff() {
        member.fail(1, NO_LEADER);
        rpc.start(WRITE).cancel(false);
        clock.advance(TIMEOUT);
        assertThat(member.attempts).hasSize(1);
    }

    @Test
    void closing_fails_a_request_that_waits_for_its_retry() {
        member.fail(1, NO_LEADER);
        var result = rpc.start(WRITE);
        clock.threads().close();
        assertThat(result.exceptionNow()).hasMessage("the client is closed");
    }

    @Test
    void stale_token_is_replaced_at_once_three_times_and_then_with_backoff() {
        member.fail(4, STALE);
        var _ = rpc.call(WRITE);
        var _ = rpc.call(WRITE);
        assertThat(member.attempts).map(Attempt::token).containsExactly("1", "2", "3", "4", "5", "5");
        assertThat(member.attempts)
                .filteredOn(attempt -> attempt.time().isZero())
                .hasSize(4);
    }

    @Test
    void refused_password_is_sent_three_times_and_then_once_a_second() {
        member.refusesLogins = true;
        for (int i = 0; i < 100; i++) {
            assertThatThrownBy(() -> rpc.call(READ)).hasMessageContaining("authentication failed");
        }
        assertThat(member.logins).isEqualTo(3);

        member.refusesLogins = false;
        clock.advance(ofSeconds(1));
        var _ = rpc.call(READ);
    }

    private static Request request(Request.Kind kind) {
        return Request.of(KVGrpc.getTxnMethod(), TxnRequest.getDefaultInstance(), kind, true);
    }

    private record Attempt(Duration time, String token) {}

    /** Accepts logins, and every request once its script has ended. */
    private final class Member implements Router, CallTransport {
        final Queue<Call> script = new ArrayDeque<>();
        final List<Attempt> attempts = new ArrayList<>();
        private final Login login = new Login(new Credentials.Password("user", "password"));
        int logins;
        boolean refusesLogins;

        void fail(int times, Status error) {
            for (int i = 0; i < times; i++) {
                script.add(new ScriptedCall(null, error, true));
            }
        }

        ScriptedCall hang() {
            var call = new ScriptedCall(null, null, true);
            script.add(call);
            return call;
        }

        @Override
        public Call start(Request request, Map<String, String> headers) {
            if (request.method().endsWith("/Authenticate")) {
                var response = AuthenticateResponse.newBuilder().setToken(Integer.toString(++logins));
                return refusesLogins
                        ? new ScriptedCall(null, Status.INVALID_ARGUMENT.withDescription("authentication failed"), true)
                        : new ScriptedCall(response.build().toByteArray(), Status.OK, true);
            }
            attempts.add(new Attempt(clock.elapsed(), headers.getOrDefault("token", "")));
            return script.isEmpty() ? new ScriptedCall(new byte[0], Status.OK, true) : script.remove();
        }

        @Override
        public Login login() {
            return login;
        }

        @Override
        public CallTransport route() {
            return this;
        }

        @Override
        public boolean failsOver() {
            return true;
        }
    }

    private static final class ScriptedCall implements Call {
        private final byte @Nullable [] response;
        private final boolean sent;
        private @Nullable Status status;
        long arrivingBytes;

        ScriptedCall(byte @Nullable [] response, @Nullable Status status, boolean sent) {
            this.response = response;
            this.status = status;
            this.sent = sent;
        }

        @Override
        public void onChange(Runnable listener) {}

        @Override
        public byte @Nullable [] poll() {
            return response;
        }

        @Override
        public @Nullable Status status() {
            return status;
        }

        @Override
        public boolean wasSent() {
            return sent;
        }

        @Override
        public long arrivingBytes() {
            return arrivingBytes;
        }

        @Override
        public void cancel() {
            status = Status.CANCELLED;
        }
    }
}
