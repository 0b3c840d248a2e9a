/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Who somebody is, and what nobody else may read: passwords, tokens, certificates, TLS. Purpose: makes of files and
 * settings what ports and calls ask for; what users may do then is {@code core.auth}'s matter. Passwords, tokens and
 * keys appear in no log line, exception or {@code toString}. No thread of its own: executors, clocks and chance are
 * handed in. May depend on {@code core.auth} and the errors of {@code core}, on {@code server.config} and
 * {@code server.logging}, the messages of the API, and the libraries for bcrypt and JWT. Start reading at
 * {@link dev.nightjar.server.security.Tokens} and {@link dev.nightjar.server.security.TlsEndpoint}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.server.security;
