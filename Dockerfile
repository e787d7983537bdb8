# The container image, which can replace Consul's official one (docs/deploy/image.md). A release builds it without a container
# engine: scripts/release/oci-image.ts runs files.sh and reads the last stage.
FROM node:24-bookworm-slim AS build
WORKDIR /build
COPY package.json package-lock.json ./
COPY client/package.json client/
COPY scripts/build/package.json scripts/build/
COPY ui/package.json ui/
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN npm run build:exe
RUN apt-get update && packaging/image/files.sh dist/rollcall /image

FROM scratch
COPY --from=build /image/system /
COPY --from=build --chown=100:1000 /image/user /
COPY --from=build /image/program /
LABEL org.opencontainers.image.title="Rollcall"
LABEL org.opencontainers.image.description="Service discovery, health checks, a key-value store and a service mesh, compatible with Consul"
LABEL org.opencontainers.image.licenses="MPL-2.0"
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
VOLUME /consul/data
# Server RPC, LAN gossip, WAN gossip, HTTP, DNS.
EXPOSE 8300 8301 8301/udp 8302 8302/udp 8500 8600 8600/udp
ENTRYPOINT ["docker-entrypoint.sh"]
# Development mode, without persistent data.
CMD ["agent", "-dev", "-client", "0.0.0.0"]
