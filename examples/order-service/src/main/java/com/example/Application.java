package com.example;

import dev.nightjar.Store;
import dev.nightjar.recipes.Codec;
import dev.nightjar.recipes.TypedMap;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import tools.jackson.databind.json.JsonMapper;

@SpringBootApplication
public class Application {
    public static void main(String[] args) {
        SpringApplication.run(Application.class, args);
    }

    @Bean
    TypedMap<Order> orderMap(Store store, JsonMapper json) {
        Codec<Order> codec = Codec.text(json::writeValueAsString, text -> json.readValue(text, Order.class));
        return TypedMap.open(store, "orders", codec);
    }
}
