/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.tls.ChainTrustManager;
import dev.nightjar.base.tls.TlsFiles;
import dev.nightjar.base.tls.TlsFilesException;
import java.io.File;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Loads the CAs that the server trusts. */
final class TrustAnchors {
    private TrustAnchors() {}

    /**
     * Returns the CAs in {@code caFile}. Without that file, returns the CAs of the Java runtime, unless
     * {@code SSL_CERT_FILE} is set, as in the container image. In that case the CAs are looked up as Go does it, so
     * that a CA that was mounted for etcd is trusted.
     */
    static List<X509Certificate> load(String caFile, Map<String, String> environment) throws TlsFilesException {
        if (!caFile.isEmpty()) {
            return TlsFiles.certificates(Path.of(caFile));
        }
        String bundle = environment.getOrDefault("SSL_CERT_FILE", "");
        if (bundle.isEmpty() || System.getProperty("javax.net.ssl.trustStore") != null) {
            return ChainTrustManager.systemAnchors();
        }
        String directories = environment.getOrDefault("SSL_CERT_DIR", "");
        Stream<File> others = Stream.of(
                        (directories.isEmpty() ? "/etc/ssl/certs" : directories).split(File.pathSeparator, -1))
                .flatMap(TrustAnchors::list);
        return Stream.concat(Stream.of(new File(bundle)), others)
                .distinct()
                .filter(File::isFile)
                .flatMap(TrustAnchors::certificates)
                .distinct()
                .toList();
    }

    private static Stream<File> list(String directory) {
        File[] files = directory.isEmpty() ? null : new File(directory).listFiles();
        return files == null ? Stream.empty() : Stream.of(files);
    }

    private static Stream<X509Certificate> certificates(File file) {
        try {
            return TlsFiles.certificates(file.toPath()).stream();
        } catch (TlsFilesException _) {
            return Stream.empty(); // the directories can hold other files, such as keys
        }
    }
}
