package com.example;

import io.etcd.jetcd.Client;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

@SpringBootApplication
public class Application {
    public static void main(String[] args) {
        SpringApplication.run(Application.class, args);
    }

    @Bean
    Client etcd(@Value("${nightjar.endpoints:http://localhost:2379}") String[] endpoints) {
        return Client.builder().endpoints(endpoints).build();
    }
}
