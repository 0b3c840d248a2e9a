/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import at.favre.lib.crypto.bcrypt.BCrypt;
import at.favre.lib.crypto.bcrypt.LongPasswordStrategies;
import at.favre.lib.crypto.bcrypt.LongPasswordStrategy;
import java.security.SecureRandom;
import java.util.regex.Pattern;

/**
 * Hashes in the form of etcd, {@code $2a$}. Stateless; apart from {@link Passwords}, so that a server on which nobody
 * logs in does not load the library.
 */
final class Bcrypt {
    private static final BCrypt.Version VERSION = BCrypt.Version.VERSION_2A;
    private static final LongPasswordStrategy TRUNCATE = LongPasswordStrategies.truncate(VERSION);
    private static final Pattern HASH = Pattern.compile("\\$2[abxy]\\$(?:0[4-9]|[12][0-9]|3[01])\\$[./A-Za-z0-9]{53}");

    private Bcrypt() {}

    static byte[] hash(int cost, SecureRandom random, byte[] password) {
        return BCrypt.with(VERSION, random, TRUNCATE).hash(cost, password);
    }

    /**
     * Whether a hash is that of a password. What is no hash fits none, and to find that out takes as long as with one
     * of {@code cost}: nobody learns by the time that there is no such user.
     */
    static boolean matches(int cost, byte[] password, byte[] stored) {
        // Clients may have sent anything as a hash.
        boolean isHash = HASH.matcher(new String(stored, ISO_8859_1)).matches();
        byte[] hash = isHash ? stored : ("$2a$" + cost / 10 + cost % 10 + "$" + ".".repeat(53)).getBytes(ISO_8859_1);
        return BCrypt.verifyer(null, TRUNCATE).verify(password, hash).verified && isHash;
    }
}
