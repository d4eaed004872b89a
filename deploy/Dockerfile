# The image of the nodes: docker build --file deploy/Dockerfile --tag kvarter:dev .
# That of the tools: docker build --file deploy/Dockerfile --target tools --tag kvarter-tools:dev .
# Without a container engine, deploy/image makes the same.
FROM rust:1.100-bookworm AS build
WORKDIR /source
COPY . .
RUN cargo build --locked --profile dist --features jemalloc,opcua --package kvarter-node && BUILT=target/dist deploy/image --root /image kvarter

FROM build AS build-tools
RUN cargo build --locked --profile dist --package kvarter-chaos --package kvarter-bench \
    && BUILT=target/dist deploy/image --root /tools kvarter-chaos kvarter-sim kvarter

FROM scratch AS base
LABEL org.opencontainers.image.title=kvarter org.opencontainers.image.version=0.3.0 org.opencontainers.image.licenses=Apache-2.0
USER 10001:10001

FROM base AS tools
LABEL org.opencontainers.image.title=kvarter-tools
COPY --from=build-tools /tools /
ENTRYPOINT ["/usr/bin/kvarter-chaos"]

FROM base
COPY --from=build /image /
HEALTHCHECK CMD ["/usr/bin/kvarter", "health"]
ENTRYPOINT ["/usr/bin/kvarter"]
