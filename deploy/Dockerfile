# The image of the nodes: docker build --file deploy/Dockerfile --tag kvarter:dev .
# Without a container engine, deploy/image makes the same.
FROM rust:1.95-bookworm AS build
WORKDIR /source
COPY . .
RUN cargo build --locked --profile dist --features jemalloc --package kvarter-node && BUILT=target/dist deploy/image --root /image kvarter

FROM scratch
LABEL org.opencontainers.image.title=kvarter org.opencontainers.image.version=0.2.0 org.opencontainers.image.licenses=Apache-2.0
COPY --from=build /image /
USER 10001:10001
HEALTHCHECK CMD ["/usr/bin/kvarter", "health"]
ENTRYPOINT ["/usr/bin/kvarter"]
