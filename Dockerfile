# Builds a container image from the sources: docker build --tag nightjar:local .
# See docs/operating/deployment.md.
FROM eclipse-temurin:25-jdk-noble AS etcd-tools
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends golang-go \
    && rm -rf /var/lib/apt/lists/*
# The image has the version of etcdctl and etcdutl that the tests use.
COPY packaging/etcd-tools tests/integration/clients/peers/go.mod tests/integration/clients/peers/go.sum /src/
RUN --mount=type=cache,target=/root/go --mount=type=cache,target=/root/.cache/go-build /src/etcd-tools /src /opt/etcd

FROM eclipse-temurin:25-jdk-noble AS build
WORKDIR /src
COPY . .
# The smoke test is skipped because it measures idle memory, which depends on the builder.
RUN --mount=type=cache,target=/root/.m2 packaging/build --skip-check \
    && mkdir /opt/nightjar \
    && tar -xzf target/dist/nightjar-*.tar.gz --strip-components=1 -C /opt/nightjar

FROM debian:13-slim
# curl and etcdctl are for probes; nightjarctl would start a second JVM within the container's memory limit.
# etcd's image has the user nonroot, /var/etcd, and all CAs in one file, which a mount can replace. packaging/deploy/ uses UID 2379.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates curl \
    && rm -rf /var/lib/apt/lists/* \
    && find /etc/ssl/certs -type l -delete \
    && groupadd --gid 65532 nonroot \
    && useradd --uid 65532 --gid 65532 --key UID_MAX=65532 --no-log-init --create-home nonroot \
    && groupadd --gid 2379 nightjar \
    && useradd --uid 2379 --gid 2379 --home-dir /var/lib/nightjar --no-create-home nightjar \
    && install --directory --owner=2379 --group=2379 --mode=0700 /var/lib/nightjar \
    && install --directory --group=2379 --mode=0775 /var/etcd /var/lib/etcd \
    && ln -s /opt/nightjar/bin/nightjar /opt/nightjar/bin/nightjarctl /opt/nightjar/bin/etcd /usr/local/bin/
COPY --from=etcd-tools /opt/etcd/bin /usr/local/bin
COPY --from=etcd-tools /opt/etcd/legal /usr/share/doc/etcd
COPY --from=build /opt/nightjar /opt/nightjar

# Makes the server look for the data of the image that this one replaces; see ImageSwap.java.
ENV NIGHTJAR_SWAP_CHECK=true

# The rest is as in etcd's image, including what is absent. A USER could not read root's volumes, an ENTRYPOINT would change
# commands, a VOLUME would hide the data of a mount above it, and a HEALTHCHECK would fail with TLS or another port.
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
CMD ["/usr/local/bin/etcd"]
