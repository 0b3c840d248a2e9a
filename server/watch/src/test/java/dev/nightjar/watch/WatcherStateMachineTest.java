/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.range.KeySelector;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import dev.nightjar.watch.model.WatcherState;
import dev.nightjar.watch.source.EventHistory;
import dev.nightjar.watch.source.WatchHistory;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Illegal transitions. {@link WatchModelTest} exercises the legal ones. */
class WatcherStateMachineTest {
    private static final WatchLimits LIMITS = WatchLimits.DEFAULT;
    private static final long FUTURE_REVISION = 100;

    private final WatcherStateMachine machine = newMachine();
    private final Watcher watcher = newWatcher();

    @Test
    void new_watcher_cannot_become_a_victim_or_be_released() {
        assertRejected(() -> machine.toVictim(watcher), "CLOSED to VICTIM");
        assertRejected(() -> machine.release(watcher), "CLOSED to CLOSED");
    }

    @Test
    void synced_watcher_cannot_be_synced_again() {
        machine.register(watcher);

        assertRejected(() -> machine.advance(watcher, FUTURE_REVISION), "SYNCED to SYNCED");
    }

    @Test
    void victim_cannot_skip_catching_up_or_be_queued_twice() {
        machine.register(watcher);
        machine.toVictim(watcher);

        assertRejected(() -> machine.toVictim(watcher), "VICTIM to VICTIM");
        assertRejected(() -> machine.advance(watcher, FUTURE_REVISION), "VICTIM to SYNCED");
    }

    @Test
    void canceled_watcher_stays_closed() {
        machine.register(watcher);
        machine.cancel(watcher);

        assertRejected(() -> machine.toUnsynced(watcher), "CLOSED to UNSYNCED");
        assertRejected(() -> machine.toVictim(watcher), "CLOSED to VICTIM");
        assertRejected(() -> machine.release(watcher), "CLOSED to CLOSED");
        assertRejected(() -> machine.register(watcher), "CLOSED to SYNCED");
    }

    private void assertRejected(Runnable transition, String description) {
        WatcherState before = watcher.state();
        assertThatIllegalStateException().isThrownBy(transition::run).withMessageEndingWith(description);
        assertThat(watcher.state()).isEqualTo(before);
    }

    private static WatcherStateMachine newMachine() {
        var loop = new TaskQueue();
        var timer = new ManualTimer(loop);
        var environment = new WatchEnvironment(loop, loop, timer, timer::now, new Random(1));
        var scheduler = new ShardScheduler(environment, () -> false, () -> {});
        var history = new WatchHistory(new MemoryStore(), new EventHistory(LIMITS.historyBytes(), 1));
        var victims = new VictimGroup(scheduler, history, WatchObserver.NONE);
        var progress = new ProgressSchedule(scheduler, LIMITS.progressInterval(), environment.random());
        var streams = new StreamRegistry(victims, progress, scheduler, WatchObserver.NONE);
        var writer = new ResponseWriter(streams, history, LIMITS, WatchObserver.NONE);
        var retries = new RetryThrottle(scheduler, new RetryThrottle.RecentRequests());
        var unsynced = new UnsyncedGroup(retries, history, LIMITS, 0);
        return new WatcherStateMachine(
                new SyncedGroup(0), unsynced, victims, writer, history, scheduler, WatchObserver.NONE, _ -> {});
    }

    private static Watcher newWatcher() {
        var stream = new StreamState(
                1,
                new Transcript("a", _ -> {}),
                LIMITS.stream(),
                WatcherMemory.UNMETERED,
                0,
                new ProgressNotifier.State(new ProgressSchedule.Period(1, 0)));
        var keys = KeySelector.of(Objects.requireNonNull(KeyRange.of(new byte[] {'k'}, new byte[0])));
        return new Watcher(stream, 0, keys, new WatchOptions(false, false, false, false, false), FUTURE_REVISION);
    }
}
