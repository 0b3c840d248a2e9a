package com.example;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KeyValue;
import java.util.List;

/** Production code that uses an etcd client and does not depend on Nightjar. */
public final class Greeter implements AutoCloseable {
    private static final ByteSequence KEY = ByteSequence.from("greeting", UTF_8);

    private final Client client;

    public Greeter(String endpoints) {
        client = Client.builder().endpoints(endpoints.split(",")).build();
    }

    public String greet(String name) {
        List<KeyValue> found = client.getKVClient().get(KEY).join().getKvs();
        return (found.isEmpty() ? "Hi" : found.get(0).getValue().toString(UTF_8)) + ", " + name;
    }

    public void setGreeting(String greeting) {
        client.getKVClient().put(KEY, ByteSequence.from(greeting, UTF_8)).join();
    }

    @Override
    public void close() {
        client.close();
    }
}
