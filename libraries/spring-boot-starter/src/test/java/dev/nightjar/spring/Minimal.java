/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Store;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** An application that needs only Spring Boot. It copies an imported property to the store. */
@EnableAutoConfiguration
final class Minimal {
    private Minimal() {}

    public static void main(String[] args) {
        try (var context = SpringApplication.run(Minimal.class, args)) {
            context.getBean(Store.class).put("copy", context.getEnvironment().getRequiredProperty("greeting"));
        }
    }
}
