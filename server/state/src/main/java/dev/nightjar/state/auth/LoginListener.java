/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

/**
 * Receives the auth changes that create or invalidate tokens. Called on every member by the apply thread, in log order.
 */
public interface LoginListener {
    /** Ignores all events. */
    LoginListener NONE = new LoginListener() {};

    /** Called when a user has authenticated and was issued this token. */
    default void onLogin(String user, String token) {}

    /** Called when a user was deleted or got a new password. */
    default void onUserInvalidated(String user) {}

    /** Called when authentication was disabled, or the auth state was replaced by a Raft snapshot. */
    default void onAllInvalidated() {}
}
