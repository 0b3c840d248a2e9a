/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.AuthView;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The continuing permission of an admitted caller to read its ranges. Not thread-safe.
 *
 * <p>It follows the user, not the token: a token expires, and a JWT becomes stale with every unrelated auth change.
 */
final class ReadPermission {
    private final SubscribeOptions options;
    private final String user;
    private final byte @Nullable [] passwordHash;
    private AuthView allowedBy;

    /**
     * @param user empty if authentication is disabled
     * @param view the auth state that admitted the caller, or an earlier one
     */
    ReadPermission(SubscribeOptions options, String user, AuthView view) {
        this.options = options;
        this.user = user;
        this.passwordHash = view.passwordHash(user);
        this.allowedBy = view;
    }

    /** Returns null if the permission still holds. Costs one comparison unless the auth state has changed. */
    @Nullable
    ApiError check(AuthView view) {
        ApiError denied = view == allowedBy || !view.enabled() ? null : evaluate(view);
        if (denied == null) {
            allowedBy = view;
        }
        return denied;
    }

    private @Nullable ApiError evaluate(AuthView view) {
        byte[] currentHash = view.passwordHash(user);
        if (currentHash == null || options.checkRead(view, view.caller(user)) != null) {
            return ApiError.PERMISSION_DENIED;
        }
        // Hashes are salted, so this also detects a user that was deleted and created again.
        return Arrays.equals(currentHash, passwordHash) ? null : ApiError.INVALID_AUTH_TOKEN;
    }

    String user() {
        return user;
    }
}
