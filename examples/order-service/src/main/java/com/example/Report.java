package com.example;

import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.TypedMap;
import dev.nightjar.spring.LeaderScheduled;
import org.springframework.stereotype.Component;

@Component
public class Report {
    private final Store store;
    private final TypedMap<Order> orders;

    Report(Store store, TypedMap<Order> orders) {
        this.store = store;
        this.orders = orders;
    }

    @LeaderScheduled(fixedDelay = "${report-interval:1m}")
    void publish(Leadership term) {
        store.txn(Op.when(term.guard()).then(Op.put("report", orders.size() + " orders")));
    }
}
