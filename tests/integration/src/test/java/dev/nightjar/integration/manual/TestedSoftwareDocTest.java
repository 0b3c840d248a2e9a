/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks that docs/reference/compatibility.md states the versions that the tests pin. */
class TestedSoftwareDocTest {
    private static final Path ROOT = Path.of("../..");

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        kube-apiserver | tests/integration/clients/kubernetes/conda-packages.txt | kubernetes-server=
        Helm           | tests/integration/clients/helm/conda-packages.txt       | kubernetes-helm=
        Patroni        | tests/integration/clients/patroni/requirements.txt      | patroni==
        PostgreSQL     | tests/integration/clients/postgresql/conda-packages.txt | postgresql=
        Apache Seata   | pom.xml                                            | <seata.version>
        etcdctl        | tests/integration/clients/peers/go.mod                  | etcdctl/v3 v
        etcdutl        | tests/integration/clients/peers/go.mod                  | etcdutl/v3 v
        etcd and etcdutl 3.6 | tests/integration/clients/etcd-3.6/go.mod         | server/v3 v
        etcd and etcdutl 3.5 | tests/integration/clients/etcd-3.5/go.mod         | server/v3 v
        grpc-proxy     | tests/integration/clients/peers/go.mod                  | server/v3 v
        etcd 3.4       | tests/integration/clients/etcd-3.4/conda-packages.txt   | etcd=
        nginx          | tests/integration/clients/nginx/conda-packages.txt      | nginx=
        ShedLock       | libraries/spring-boot-starter/pom.xml              | <shedlock.version>
        clientv3       | tests/integration/clients/go/go.mod                     | client/v3 v
        jetcd          | pom.xml                                      | <jetcd.version>
        aetcd          | tests/integration/clients/python/requirements.txt       | aetcd==
        etcd3gw        | tests/integration/clients/python/requirements.txt       | etcd3gw==
        etcd3 (npm)    | tests/integration/clients/node/package.json             | "etcd3": "
        Spring Boot 3  | examples/spring-boot-3/pom.xml               | <version>
        Spring Boot 4  | examples/spring-boot-4/pom.xml               | <version>
        """)
    void documented_version_is_the_pinned_one(String software, String file, String beforeVersion) throws IOException {
        Matcher pinned = Pattern.compile(Pattern.quote(beforeVersion) + "([\\d.]+)")
                .matcher(Files.readString(ROOT.resolve(file)));

        assertThat(pinned.find()).as("%s pins %s", file, software).isTrue();
        assertThat(ROOT.resolve("docs/reference/compatibility.md"))
                .content()
                .contains("| %s | %s |".formatted(software, pinned.group(1)));
    }
}
