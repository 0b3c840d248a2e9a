/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.LogRateLimiter;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Names {@code --tls-provider} in the log after a handshake that the JDK might have completed. Thread-safe. */
final class ProviderHint {
    private static final Logger LOG = LoggerFactory.getLogger(ProviderHint.class);

    /**
     * BoringSSL's errors for what it does not support. Most have other causes too: if BoringSSL offers no signature
     * algorithm for a key, its owner sends no certificate, or only an alert.
     */
    private static final Pattern ERRORS = Pattern.compile("KEY_USAGE_BIT_INCORRECT|PEER_DID_NOT_RETURN_A_CERTIFICATE"
            + "|WRONG_SIGNATURE_TYPE|HANDSHAKE_FAILURE|ALERT_INTERNAL_ERROR");

    private final LogRateLimiter limiter = new LogRateLimiter(System::nanoTime);

    void onHandshakeFailed(String host, Throwable cause) {
        String error = String.valueOf(cause.getMessage());
        if (ERRORS.matcher(error).find() && limiter.tryAcquire(host)) {
            LOG.atWarn()
                    .addKeyValue("remote-host", host)
                    .addKeyValue("error", error)
                    .log("TLS handshake failed; set --tls-provider=jdk on this member if the remote certificate has an"
                            + " Ed25519 or P-521 key or lacks the digitalSignature key usage");
        }
    }
}
