package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.nightjar.Store;
import dev.nightjar.junit.Endpoints;
import dev.nightjar.junit.NightjarTest;
import org.junit.jupiter.api.Test;

@NightjarTest(seed = "greeting=Hello", resetBeforeEach = true)
class GreeterTest {
    @Test
    void readsTheGreeting(@Endpoints String endpoints) {
        try (Greeter greeter = new Greeter(endpoints)) {
            assertEquals("Hello, Ada", greeter.greet("Ada"));
        }
    }

    @Test
    void writesTheGreeting(@Endpoints String endpoints, Store store) {
        try (Greeter greeter = new Greeter(endpoints)) {
            greeter.setGreeting("Welcome");
        }
        assertEquals("Welcome", store.get("greeting").orElseThrow().value().toString());
    }
}
