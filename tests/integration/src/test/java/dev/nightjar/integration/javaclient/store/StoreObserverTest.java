/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.KeyRange;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.StoreObserver;
import dev.nightjar.Subscription;
import dev.nightjar.Watch;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** {@code TraceTest} shows that the trace context reaches the server. */
@Tag("java-client")
@Timeout(120)
class StoreObserverTest {
    private static final ThreadLocal<String> CONTEXT = ThreadLocal.withInitial(() -> "none");

    private final Backend server = new Backend(Backend.Kind.CLIENT);
    private final BlockingQueue<String> ended = new LinkedBlockingQueue<>();

    private final StoreObserver recorder = new StoreObserver() {
        @Override
        public Observation start(String operation) {
            return error -> ended.add(
                    error == null
                            ? operation
                            : operation + " " + error.getClass().getSimpleName());
        }

        @Override
        public Supplier<AutoCloseable> captureContext() {
            String captured = CONTEXT.get();
            return () -> {
                CONTEXT.set(captured);
                return CONTEXT::remove;
            };
        }
    };

    @AfterEach
    void close() {
        CONTEXT.remove();
        server.close();
    }

    @Test
    void each_request_of_a_view_has_ended_once_when_its_caller_gets_the_result() {
        Store store = server.store()
                .withObserver(recorder)
                .withTimeout(Duration.ofMinutes(1))
                .withNamespace("a/");

        server.store().put("unobserved", "");
        store.put("key", "1");
        var _ = store.async().get("key").join();
        var _ = store.range(KeyRange.all());
        var _ = store.scan(KeyRange.all());
        store.txn(Op.when().then(Op.delete("key")));
        assertThatThrownBy(() -> store.revokeLease(7)).isInstanceOf(LeaseNotFoundException.class);
        assertThatThrownBy(store.async().renewLease(7)::join).hasCauseInstanceOf(LeaseNotFoundException.class);

        assertThat(ended)
                .containsExactly(
                        "put",
                        "get",
                        "range",
                        "scan",
                        "txn",
                        "revokeLease LeaseNotFoundException",
                        "renewLease LeaseNotFoundException");
    }

    @Test
    void cancelled_and_retried_requests_end_once() throws InterruptedException {
        server.stop();
        Store store = server.store().withObserver(recorder);
        var retried = store.async().put("key", "1");
        store.async().delete("key").cancel(false);
        assertThat(ended.take()).isEqualTo("delete CancellationException");

        server.start();
        var _ = retried.join();

        assertThat(ended).containsExactly("put");
    }

    @Test
    void callbacks_run_in_the_context_that_registered_them_and_leave_none_behind() throws InterruptedException {
        Store store = server.store().withObserver(recorder);
        BlockingQueue<String> seen = new LinkedBlockingQueue<>();
        var cache = store.cache(Subscription.key("key"));
        var publisher = store.subscribe(Subscription.key("key"));

        CONTEXT.set("cache");
        cache.addListener((_, _) -> seen.add(CONTEXT.get()));
        assertThat(seen.take()).isEqualTo("cache");
        cache.close();
        CONTEXT.set("subscription");
        var first = new FirstContext();
        publisher.subscribe(first);
        assertThat(first.context.join()).isEqualTo("subscription");
        CONTEXT.set("watch");
        store.watch(Watch.key("key"), _ -> seen.add(CONTEXT.get()));
        CONTEXT.set("writer");
        store.put("key", "1");
        assertThat(seen.take()).isEqualTo("watch");

        server.stop(); // so that the futures complete on callback threads
        var _ = store.async().get("key").thenRun(() -> seen.add(CONTEXT.get()));
        var _ = server.store().async().get("key").thenRun(() -> seen.add(CONTEXT.get()));
        server.start();
        assertThat(List.of(seen.take(), seen.take())).containsExactlyInAnyOrder("writer", "none");
    }

    @Test
    void broken_observers_affect_no_request_callback_or_other_observer() {
        Store broken = server.store();
        for (String step : List.of("start", "traceContext", "end", "capture", "enter", "close", "none")) {
            broken = broken.withObserver(new Broken(step));
        }
        Store store = broken.withObserver(recorder);
        CONTEXT.set("watch");
        CompletableFuture<String> seen = new CompletableFuture<>();
        store.watch(Watch.key("key"), _ -> seen.complete(CONTEXT.get()));

        assertThat(store.put("key", "1").revision()).isEqualTo(2);
        assertThat(store.async().get("key").join()).isPresent();
        assertThatThrownBy(() -> store.revokeLease(7)).isInstanceOf(LeaseNotFoundException.class);

        assertThat(seen.join()).isEqualTo("watch");
        assertThat(ended).containsExactly("put", "get", "revokeLease LeaseNotFoundException");
    }

    /** Throws at one step, and otherwise offers headers that cannot be sent. */
    private record Broken(String failingStep) implements StoreObserver, StoreObserver.Observation {
        private void run(String step) {
            if (step.equals(failingStep)) {
                throw new NoClassDefFoundError("expected by the test");
            }
        }

        @Override
        public Observation start(String operation) {
            run("start");
            return this;
        }

        @Override
        public Map<String, String> traceContext() {
            run("traceContext");
            return Map.of(
                    "no name", "", "grpc-timeout", "soon", "traceparent", "a\r\n", "tracestate", "x".repeat(1 << 20));
        }

        @Override
        public void end(@Nullable Throwable error) {
            run("end");
        }

        @Override
        public Supplier<AutoCloseable> captureContext() {
            run("capture");
            return () -> {
                run("enter");
                return () -> run("close");
            };
        }
    }

    /** Records the context in which its first item arrives. */
    private static final class FirstContext implements Flow.Subscriber<Object> {
        private final CompletableFuture<String> context = new CompletableFuture<>();

        @Override
        public void onSubscribe(Flow.Subscription subscription) {
            subscription.request(1);
        }

        @Override
        public void onNext(Object item) {
            context.complete(CONTEXT.get());
        }

        @Override
        public void onError(Throwable error) {
            context.completeExceptionally(error);
        }

        @Override
        public void onComplete() {}
    }
}
