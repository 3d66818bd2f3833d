# Keel in place of etcd's image. Build it in the root of the repository:
#
#   docker build -f deploy/Dockerfile -t keel:local .

# Any image that has Node 20 or newer, npm, a shell and tar.
ARG BASE=docker.io/library/node:24-slim

# This stage runs on the builder's architecture. Its files suit amd64 and arm64, since the addons ship builds for both.
FROM --platform=$BUILDPLATFORM ${BASE} AS build
WORKDIR /source
COPY . .
# `npm ci` also builds. The folder `package` ends up with the npm package and the locked versions of its dependencies.
RUN npm ci \
 && tar -xzf "$(npm pack --ignore-scripts --silent)" \
 && npm prune --omit=dev --ignore-scripts \
 && mv node_modules package/
# A new volume gets the mode of /var/lib/etcd, so that any user can create a data directory in it.
RUN mkdir -p /image/usr/local/bin /image/usr/local/lib /image/var/lib/etcd \
 && mv package /image/usr/local/lib/keel \
 && for suffix in '' ctl utl; do \
      ln -s "../lib/keel/dist/cli/keel$suffix.js" "/image/usr/local/bin/keel$suffix" \
      && ln -s "keel$suffix" "/image/usr/local/bin/etcd$suffix" || exit; \
    done \
 && chmod -R a+rX /image && chmod 1777 /image/var/lib/etcd

# Run nothing in this stage, or a build for another architecture would need an emulator.
# Without --platform, buildah 1.28 would keep the platform of the first stage.
FROM --platform=$TARGETPLATFORM ${BASE}
COPY --from=build /image/ /

ENV ETCD_IMPORT_ETCD_DATA=true
# The rest is as in etcd's image. That includes the user root, since only root can read the keys that kubeadm makes.
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
ENTRYPOINT []
CMD ["/usr/local/bin/etcd"]
