# One image for the broker, the nameserver and the CLI. Build it from the repository's root:
#   docker build -f deploy/docker/Dockerfile -t raftmq .
# Configure it with RAFTMQ_* variables, or mount a file at /etc/raftmq/broker.conf.

FROM debian:bookworm-slim AS build
WORKDIR /src
COPY . .
RUN deploy/package

FROM debian:bookworm-slim
COPY --from=build /src/build/packages/raftmq_*.deb /tmp/
# The user has a fixed id, so volumes stay writable across image versions. The Helm chart needs curl.
RUN groupadd --system --gid 990 raftmq \
    && useradd --system --uid 990 --gid 990 --home-dir /var/lib/raftmq raftmq \
    && echo 'deb http://deb.debian.org/debian bookworm-backports main' \
        > /etc/apt/sources.list.d/backports.list \
    && apt-get update \
    && apt-get install -y --no-install-recommends libraft0/bookworm-backports /tmp/raftmq_*.deb curl \
    && rm -rf /var/lib/apt/lists/* /tmp/raftmq_*.deb
USER 990:990
WORKDIR /var/lib/raftmq
VOLUME /var/lib/raftmq
STOPSIGNAL SIGTERM
CMD ["raftmq-broker", "-c", "/etc/raftmq/broker.conf"]
