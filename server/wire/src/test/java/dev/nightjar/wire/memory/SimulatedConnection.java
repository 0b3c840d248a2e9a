/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.memory;

import dev.nightjar.wire.memory.StreamReservation.Admission;
import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Uses the accounts of a {@link SimulatedServer} as a transport does, and reports unfair treatment of its client. */
final class SimulatedConnection {
    private static final int HANDLER_BYTES = 12 << 10;

    /** How the client behaves. */
    enum Behavior {
        /** Sends and reads several times per second. */
        PROMPT(false),
        /** Reads every few seconds. */
        SLOW_READER(false),
        /** Is prompt, but cancels its calls at any stage. */
        CANCELLING(false),
        /** Is prompt, but holds far more than others. */
        HOG(true),
        STALLED_SENDER(true),
        STALLED_READER(true),
        /** Connects and sends nothing. */
        SILENT(true),
        /** Completes its handshake, but presents no credentials. */
        ANONYMOUS(true);

        final boolean evictable;

        Behavior(boolean evictable) {
            this.evictable = evictable;
        }
    }

    private final SimulatedServer server;
    private final String user;
    private final Behavior behavior;
    private final ConnectionAccount account;
    private final Activity setup = new Activity();
    private final List<Call> calls = new ArrayList<>();

    /** By default, long enough for every stalled client ahead to be served and evicted in turn. */
    private long maxWaitMillis = 600_000;

    private boolean mayBeRefused = true;
    private int watcherBytes;
    private int handshakeMillis = 20;

    SimulatedConnection(SimulatedServer server, String user, Behavior behavior) {
        this.server = server;
        this.user = user;
        this.behavior = behavior;
        account = server.open();
    }

    /** Expects that no wait takes longer than this. */
    SimulatedConnection decidedWithin(long millis) {
        maxWaitMillis = millis;
        return this;
    }

    /** Also expects that nothing is refused. */
    SimulatedConnection servedWithin(long millis) {
        mayBeRefused = false;
        return decidedWithin(millis);
    }

    /** Sets the size of the stream with which the connection asks for admission. */
    SimulatedConnection watching(int bytes) {
        watcherBytes = bytes;
        return this;
    }

    SimulatedConnection withHandshake(int millis) {
        handshakeMillis = millis;
        return this;
    }

    /** Connects after a delay, and runs the script unless it is refused. */
    void connect(int delayMillis, Consumer<SimulatedConnection> script) {
        server.after(delayMillis, () -> {
            setup.onWaiting("the listener");
            server.connect(account, loop -> onAccepted(loop, () -> script.accept(this)), this::close);
        });
    }

    private void onAccepted(EventLoop loop, Runnable script) {
        server.onWaitEnded(setup);
        account.onAccepted();
        account.start(loop, () -> onEvicted("connection", this::close));
        if (behavior != Behavior.SILENT) {
            BooleanSupplier install = () -> account.tryInstall(HANDLER_BYTES, 0, setup::retry);
            Runnable handshake = () -> setup.after(handshakeMillis, () -> logIn(script));
            setup.after(server.between(0, 50), () -> setup.await("its handlers", install, handshake));
        }
    }

    private void logIn(Runnable script) {
        account.markActive();
        if (behavior == Behavior.ANONYMOUS) {
            script.run();
        } else {
            account.markAuthenticated(user);
            open(call -> call.watch(script), this::close);
        }
    }

    /** Makes a call with one response. */
    void call(int requestBytes, int responseBytes) {
        open(call -> call.receive(requestBytes, () -> call.respond(responseBytes, responseBytes)), () -> {});
    }

    /** Makes a call whose response is sent in chunks, which are large while memory allows. */
    void range(int cursorBytes, int responseBytes) {
        open(call -> call.range(cursorBytes, responseBytes), () -> {});
    }

    /** Makes a call whose response is built without a reservation, like that of a write. */
    void write(int responseBytes) {
        open(call -> call.respondUnreserved(responseBytes), () -> {});
    }

    private void open(Consumer<Call> handler, Runnable onRefused) {
        if (setup.ended) {
            return;
        }
        if (!account.tryOpenCall(ConnectionAccount.CALL_BYTES)) {
            onRefused("call", onRefused);
            return;
        }
        Call call = new Call();
        calls.add(call);
        if (behavior == Behavior.CANCELLING && account.isAdmitted()) {
            call.after(server.between(0, 1000), call::cancel);
        }
        handler.accept(call);
    }

    void close() {
        setup.end();
        calls.forEach(Call::cancel);
        account.close();
    }

    private void onEvicted(String what, Runnable end) {
        if (!behavior.evictable) {
            server.onViolation("evicted a " + what + " of " + this);
        }
        end.run();
    }

    private void onRefused(String what, Runnable end) {
        if (!mayBeRefused) {
            server.onViolation("refused a " + what + " of " + this);
        }
        end.run();
    }

    @Override
    public String toString() {
        return user + " (" + behavior + ")";
    }

    /** A sequence of steps. A step that is denied memory is repeated only when the pool wakes it. */
    private class Activity {
        boolean ended;
        private @Nullable Runnable pending;

        void await(String what, BooleanSupplier attempt, Runnable next) {
            onWaiting(what);
            pending = () -> {
                if (attempt.getAsBoolean()) {
                    pending = null;
                    server.onWaitEnded(this);
                    next.run();
                }
            };
            retry();
        }

        void onWaiting(String what) {
            server.onWaiting(this, SimulatedConnection.this + " still waits for " + what, maxWaitMillis);
        }

        void retry() {
            if (pending != null && !ended) {
                pending.run();
            }
        }

        void after(int millis, Runnable next) {
            server.after(millis, () -> {
                if (!ended) {
                    next.run();
                }
            });
        }

        void end() {
            ended = true;
            server.onWaitEnded(this);
        }
    }

    /** Keeps its request until its response has been read. */
    private final class Call extends Activity implements CallAccount.Owner, RequestReservation.Receiver {
        private final CallAccount memory = account.newCall(ConnectionAccount.CALL_BYTES, this);
        private long chunkBytes;

        void watch(Runnable next) {
            StreamReservation stream = memory.stream();
            stream.onEvicted(() -> onEvicted("stream", this::cancel));
            await("admission", () -> stream.admit(true, watcherBytes, this::retry) != Admission.WAITING, () -> {
                if (account.isAdmitted()) {
                    stream.add(watcherBytes);
                    next.run();
                } else {
                    onRefused("stream", SimulatedConnection.this::close);
                }
            });
        }

        void receive(int bytes, Runnable next) {
            RequestReservation request = memory.request();
            await("request memory", () -> request.tryReserve(bytes, this), () -> {
                request.onReceived(0);
                if (behavior != Behavior.STALLED_SENDER) {
                    after(server.between(10, 300), () -> {
                        request.onReceived(bytes);
                        if (request.tryRetain(bytes)) {
                            next.run();
                        } else {
                            onRefused("request", this::cancel);
                        }
                    });
                }
            });
        }

        void range(int cursorBytes, int bytes) {
            await("a cursor", () -> memory.tryHoldCursor(cursorBytes), () -> respond(CallAccount.SMALL_BYTES, bytes));
        }

        void respond(long minChunkBytes, long bytes) {
            if (bytes <= CallAccount.EXEMPT_BYTES) {
                finish();
                return;
            }
            BooleanSupplier reserve = () -> {
                chunkBytes = memory.tryReserve(Math.min(minChunkBytes, bytes), bytes);
                return chunkBytes > 0;
            };
            await("response memory", reserve, () -> {
                memory.release();
                send(chunkBytes, () -> respond(minChunkBytes, bytes - chunkBytes));
            });
        }

        void respondUnreserved(int bytes) {
            if (memory.admits(bytes)) {
                send(bytes, this::finish);
            } else {
                onRefused("response", this::cancel);
            }
        }

        private void send(long bytes, Runnable next) {
            memory.onQueued(bytes);
            read(Math.max(CallAccount.SMALL_BYTES, bytes / 4), next);
        }

        private void read(long windowBytes, Runnable next) {
            if (memory.queuedBytes() == 0) {
                next.run();
            } else if (behavior != Behavior.STALLED_READER) {
                after(behavior == Behavior.SLOW_READER ? server.between(3000, 9000) : server.between(10, 500), () -> {
                    long bytes = Math.min(windowBytes, memory.queuedBytes());
                    memory.onRead(bytes);
                    memory.onSent(bytes);
                    read(windowBytes, next);
                });
            }
        }

        private void finish() {
            memory.request().release();
            cancel();
        }

        void cancel() {
            if (!ended) {
                end();
                memory.close();
                memory.onSent(memory.queuedBytes());
                memory.request().releaseWhenProcessed();
                account.addCall(-ConnectionAccount.CALL_BYTES);
            }
        }

        @Override
        public void onRequestMemory() {
            retry();
        }

        @Override
        public void onMemoryAvailable() {
            retry();
        }

        @Override
        public void onRequestEvicted() {
            onEvicted("request", this::cancel);
        }

        @Override
        public void evict() {
            onEvicted("response", this::cancel);
        }
    }
}
