package com.example;

import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.Watch;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.Session;

/** Uses the basic features of the client. The arguments are the endpoints. */
public final class Hello {
    public static void main(String... endpoints) throws InterruptedException {
        try (NightjarClient client = NightjarClient.connect(endpoints)) { // such as "localhost:2379"
            Store store = client.store();
            store.watch(Watch.prefix("greet"), batch -> System.out.println(batch.events()));
            store.put("greeting", "hello");
            System.out.println(store.get("greeting").orElseThrow().value());
            try (Session session = Session.open(store);
                    Ownership lock = new Lock(session, "locks/report").lock()) {
                store.txn(Op.when(lock.guard()).then(Op.put("report", "done"))); // only while the lock is held
            }
        }
    }
}
