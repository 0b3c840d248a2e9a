package com.example;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import org.springframework.stereotype.Service;

@Service
public class FeatureFlags {
    private final Client etcd;

    FeatureFlags(Client etcd) {
        this.etcd = etcd;
    }

    public boolean isEnabled(String feature) {
        ByteSequence key = ByteSequence.from("features/" + feature, UTF_8);
        return etcd.getKVClient().get(key).join().getKvs().stream()
                .anyMatch(entry -> entry.getValue().toString(UTF_8).equals("on"));
    }
}
