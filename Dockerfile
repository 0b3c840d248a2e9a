# Builds a container image from the sources: docker build --tag nightjar:local .
# See docs/operating/deployment.md.
FROM eclipse-temurin:25-jdk-noble AS build
WORKDIR /src
COPY . .
# The smoke test is skipped because it measures idle memory, which depends on the builder.
RUN --mount=type=cache,target=/root/.m2 packaging/build --skip-check \
    && mkdir /opt/nightjar \
    && tar -xzf target/dist/nightjar-*.tar.gz --strip-components=1 -C /opt/nightjar

FROM debian:13-slim
# curl runs the health check; nightjarctl would start a second JVM within the container's memory limit.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --yes --no-install-recommends curl \
    && rm -rf /var/lib/apt/lists/* \
    && groupadd --gid 2379 nightjar \
    && useradd --uid 2379 --gid 2379 --home-dir /var/lib/nightjar --no-create-home nightjar \
    && install --directory --owner=2379 --group=2379 --mode=0700 /var/lib/nightjar \
    && ln -s /opt/nightjar/bin/nightjar /opt/nightjar/bin/nightjarctl /opt/nightjar/bin/etcd /usr/local/bin/
COPY --from=build /opt/nightjar /opt/nightjar

# As in etcd's image, there is no USER, so that volumes and certificates that belong to root stay readable.
# The files in packaging/deploy/ run the server as 2379.
WORKDIR /var/lib/nightjar
VOLUME /var/lib/nightjar
EXPOSE 2379 2380
# Override this if the client port uses TLS or another address.
HEALTHCHECK --interval=10s --timeout=10s --start-period=10m --retries=8 \
    CMD ["curl", "--fail", "--silent", "--noproxy", "*", "http://127.0.0.1:2379/livez"]
# As in etcd's image, there is no ENTRYPOINT, so that commands such as `etcd --name=one` work unchanged.
CMD ["nightjar"]
