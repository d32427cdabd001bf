# One image for the agent, the controller and the broker.
# Debian 12's nft 1.0.6 crashes on the named sets that a newer nft on the host writes.
ARG BASE_IMAGE=docker.io/library/node:24-trixie-slim

FROM ${BASE_IMAGE} AS build
WORKDIR /src
COPY package.json package-lock.json ./
RUN npm ci --no-audit --no-fund
COPY . .
RUN npm run build && node scripts/installed-manifest.mjs write \
 && npm prune --omit=dev --no-audit --no-fund && rm -rf node_modules/.cache \
 && mkdir /app && mv bin dist samples node_modules package.json LICENSE /app/

FROM ${BASE_IMAGE}
# Enforcement uses tc on kernels without TCX (before 6.6). The agent reads node state with the other tools.
RUN { command -v tc && command -v conntrack; } || { apt-get update \
 && apt-get install -y --no-install-recommends conntrack iproute2 ipset iptables ipvsadm nftables && rm -rf /var/lib/apt/lists/*; }
COPY --from=build /app /app
RUN ln -s /app/bin/portolan.js /usr/local/bin/portolan
LABEL org.opencontainers.image.title=portolan org.opencontainers.image.licenses=Apache-2.0
USER 65532:65532
ENTRYPOINT ["node", "/app/bin/portolan.js"]
