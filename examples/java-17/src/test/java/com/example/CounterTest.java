package com.example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.nightjar.junit.Endpoints;
import dev.nightjar.junit.NightjarTest;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import org.junit.jupiter.api.Test;

@NightjarTest(seed = "visitors=41")
class CounterTest {
    private static final ByteSequence KEY = ByteSequence.from("visitors", UTF_8);

    @Test
    void countsOneMore(@Endpoints String endpoints) {
        try (Client client = Client.builder().endpoints(endpoints.split(",")).build()) {
            KV kv = client.getKVClient();

            kv.put(KEY, ByteSequence.from(Integer.toString(read(kv) + 1), UTF_8)).join();

            assertEquals(42, read(kv));
        }
    }

    private static int read(KV kv) {
        return Integer.parseInt(kv.get(KEY).join().getKvs().get(0).getValue().toString(UTF_8));
    }
}
