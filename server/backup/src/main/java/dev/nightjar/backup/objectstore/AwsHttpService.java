/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import dev.nightjar.base.tls.TlsFiles;
import dev.nightjar.base.tls.TlsFilesException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.Optional;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpService;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.utils.AttributeMap;

/**
 * Creates HTTP clients with the CA bundle and the proxy of the AWS CLI. The launcher makes it the SDK's default, by its
 * name, which is the only way to configure the STS clients inside the SDK's credential providers.
 */
public final class AwsHttpService implements SdkHttpService, SdkHttpClient.Builder<AwsHttpService> {
    private static final int CONNECT_TIMEOUT_MILLIS = 10_000;
    private static final int READ_TIMEOUT_MILLIS = 30_000;

    @Override
    public AwsHttpService createHttpClientBuilder() {
        return this;
    }

    @Override
    public SdkHttpClient buildWithDefaults(AttributeMap defaults) {
        try {
            return newClient(new AwsSettings());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The client has nothing to close, because the JDK owns the idle connections. */
    static SdkHttpClient newClient(AwsSettings settings) throws IOException {
        Optional<Path> bundle = settings.caBundle();
        SSLSocketFactory sockets = bundle.isPresent() ? trusting(bundle.get()) : null;
        HttpProxy proxy = new HttpProxy(System.getenv());
        return UrlConnectionHttpClient.create(uri -> {
            try {
                HttpURLConnection connection = proxy.open(uri);
                connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
                connection.setReadTimeout(READ_TIMEOUT_MILLIS);
                if (sockets != null && connection instanceof HttpsURLConnection secure) {
                    secure.setSSLSocketFactory(sockets);
                }
                return connection;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    private static SSLSocketFactory trusting(Path bundle) throws IOException {
        try {
            KeyStore authorities = KeyStore.getInstance(KeyStore.getDefaultType());
            authorities.load(null, null);
            for (Certificate authority : TlsFiles.certificates(bundle)) {
                authorities.setCertificateEntry(Integer.toString(authorities.size()), authority);
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(authorities);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context.getSocketFactory();
        } catch (TlsFilesException | GeneralSecurityException e) {
            throw new IOException("cannot read the CA bundle: " + e.getMessage(), e);
        }
    }
}
