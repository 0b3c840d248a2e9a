package com.example;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

@RefreshScope
@RestController
public class Greeter {
    private final String greeting;

    Greeter(@Value("${greeting.text:Hello}") String text, @Value("${greeting.name:world}") String name) {
        greeting = text + ", " + name;
    }

    @GetMapping("/")
    public String greet() {
        return greeting;
    }
}
