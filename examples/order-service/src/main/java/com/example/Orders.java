package com.example;

import dev.nightjar.Store;
import dev.nightjar.recipes.Counter;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.SessionSupplier;
import dev.nightjar.recipes.TypedMap;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.DeleteMapping;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

@RestController
public class Orders {
    private final SessionSupplier sessions;
    private final TypedMap<Order> orders;
    private final Counter numbers;
    private final Prices prices;
    private final Shipping shipping;

    Orders(Store store, SessionSupplier sessions, TypedMap<Order> orders, Prices prices, Shipping shipping) {
        this.sessions = sessions;
        this.orders = orders;
        this.prices = prices;
        this.shipping = shipping;
        numbers = new Counter(store, "counters/orders");
    }

    @PostMapping("/orders")
    Order create(@RequestParam String customer, @RequestParam String product) throws InterruptedException {
        String id = Long.toString(numbers.incrementAndGet());
        // First, so that a crash in between leaves a dead letter instead of an order that never ships.
        shipping.request(id);
        try (Ownership reading = prices.lock().readLock().lock()) {
            Order order = new Order(id, customer, prices.of(product), Order.State.OPEN);
            orders.put(id, order, reading.guard());
            return order;
        }
    }

    @GetMapping("/orders/{id}")
    ResponseEntity<Order> get(@PathVariable String id) {
        return ResponseEntity.of(orders.get(id)); // sends no request
    }

    @DeleteMapping("/orders/{id}")
    Order cancel(@PathVariable String id) throws InterruptedException {
        try (Ownership held = new Lock(sessions.get(), "locks/orders/" + id).lock()) {
            return orders.update(id, old -> cancelIfOpen(old.orElseThrow()), held.guard());
        }
    }

    private static Order cancelIfOpen(Order order) {
        return order.state() == Order.State.OPEN ? order.with(Order.State.CANCELED) : order;
    }
}
