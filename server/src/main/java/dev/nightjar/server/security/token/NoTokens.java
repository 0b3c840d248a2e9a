/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import dev.nightjar.core.ApiError;
import dev.nightjar.core.auth.Caller;
import org.jspecify.annotations.Nullable;

/** Nobody can log in: an empty {@code --auth-token}, for those who have certificates only. Stateless. */
final class NoTokens implements Tokens {
    @Override
    public ApiError refusal() {
        return ApiError.AUTH_FAILED;
    }

    @Override
    public String newPrefix() {
        return "";
    }

    @Override
    public String issue(String user, long authRevision, String logged) {
        throw new IllegalStateException("nobody can log in");
    }

    @Override
    public @Nullable Caller caller(String token, long authRevision) {
        return null;
    }

    @Override
    public void maintain() {}
}
