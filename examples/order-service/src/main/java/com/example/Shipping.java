package com.example;

import dev.nightjar.Store;
import dev.nightjar.WatchListener;
import dev.nightjar.recipes.Codec;
import dev.nightjar.recipes.Job;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.Semaphore;
import dev.nightjar.recipes.SessionSupplier;
import dev.nightjar.recipes.TypedMap;
import dev.nightjar.recipes.WorkQueue;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;
import org.springframework.stereotype.Component;

@Component
public class Shipping {
    private static final Logger LOG = LoggerFactory.getLogger(Shipping.class);

    private final WorkQueue<String> queue;
    private final SessionSupplier sessions;
    private final TypedMap<Order> orders;
    private final Duration timeToCancel;

    Shipping(Store store, SessionSupplier sessions, TypedMap<Order> orders, @Value("${time-to-cancel:10s}") Duration timeToCancel) {
        this.sessions = sessions;
        this.orders = orders;
        this.timeToCancel = timeToCancel;
        queue = new WorkQueue<>(store, "queues/shipping", Codec.STRING);
    }

    void request(String orderId) {
        queue.add(orderId, timeToCancel);
    }

    @Bean // Spring closes the worker at shutdown
    WatchListener.Registration shippingWorker() {
        return queue.work(4, this::ship);
    }

    private void ship(Job<String> job) throws InterruptedException {
        Order order = orders.update(job.value(), old -> shipIfOpen(old.orElseThrow()), job.guard());
        if (order.state() == Order.State.SHIPPED) {
            try (Ownership permit = new Semaphore(sessions.get(), "limits/carrier", 2).acquire()) {
                LOG.info("calling the carrier for order {}, with the idempotency key {}", order.id(), job.id());
            }
        }
    }

    private static Order shipIfOpen(Order order) {
        return order.state() == Order.State.OPEN ? order.with(Order.State.SHIPPED) : order;
    }
}
