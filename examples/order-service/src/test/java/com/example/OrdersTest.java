package com.example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.nightjar.Store;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import dev.nightjar.recipes.Codec;
import dev.nightjar.recipes.WorkQueue;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;

@NightjarTest
@SpringBootTest(properties = {"time-to-cancel=1h", "report-interval=100ms"})
class OrdersTest {
    @Test
    void anOrderIsShippedUnlessItWasCanceled(
            @Autowired Orders orders, @Autowired Prices prices, @Autowired Reminders reminders,
            @Autowired Store store, NightjarCluster cluster)
            throws InterruptedException {
        assertThat(prices.set("tea", 350)).isTrue();
        Order kept = orders.create("ada", "tea");
        Order canceled = orders.cancel(orders.create("grace", "tea").id());
        assertThat(kept).isEqualTo(new Order("1", "ada", 350, Order.State.OPEN));
        await().atMost(Duration.ofMinutes(1)).until(reminders::due, List.of(kept)::equals);

        var queue = new WorkQueue<>(store, "queues/shipping", Codec.STRING);
        queue.add(canceled.id()); // instead of waiting for an hour
        queue.add(kept.id());

        await().atMost(Duration.ofMinutes(1)).until(queue::stats, new WorkQueue.Stats(0, 2, 0, 0)::equals);
        assertThat(orders.get(kept.id()).getBody()).isEqualTo(kept.with(Order.State.SHIPPED));
        assertThat(orders.get(canceled.id()).getBody().state()).isEqualTo(Order.State.CANCELED);
        await().atMost(Duration.ofMinutes(1)).until(() -> cluster.get("report"), Optional.of("2 orders")::equals);
    }
}
