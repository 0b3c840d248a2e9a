/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore;

import java.util.Objects;

/** What identifies a user, apart from a client certificate. */
public sealed interface Credentials {
    Credentials NONE = new Token("");

    /** A password, which is exchanged for a token whenever one is needed. */
    record Password(String user, String password) implements Credentials {
        public Password {
            Objects.requireNonNull(user, "user");
            Objects.requireNonNull(password, "password");
        }

        @Override
        public String toString() {
            return user;
        }
    }

    /** A token that cannot be renewed. */
    record Token(String value) implements Credentials {
        @Override
        public String toString() {
            return "token";
        }
    }
}
