package com.example;

import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.ReadWriteLock;
import dev.nightjar.recipes.SessionSupplier;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

@RestController
public class Prices {
    private static final long DEFAULT_CENTS = 100;

    private final Store store;
    private final SessionSupplier sessions;

    Prices(Store store, SessionSupplier sessions) {
        this.store = store;
        this.sessions = sessions;
    }

    ReadWriteLock lock() {
        return new ReadWriteLock(sessions.get(), "locks/prices");
    }

    long of(String product) {
        return store.get("prices/" + product)
                .map(price -> Long.parseLong(price.value().toString()))
                .orElse(DEFAULT_CENTS);
    }

    /** Once this has returned true, no order is stored with the old price. */
    @PutMapping("/prices/{product}")
    boolean set(@PathVariable String product, @RequestParam long cents) throws InterruptedException {
        try (Ownership writing = lock().writeLock().lock()) {
            return store.txn(Op.when(writing.guard()).then(Op.put("prices/" + product, Long.toString(cents)))).succeeded();
        }
    }
}
