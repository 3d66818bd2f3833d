# Keel in place of etcd's image. Build it in the root of the repository:
#
#   docker build -f deploy/Dockerfile -t keel:local .

# Any image that has Node 20 or newer, npm, a shell and tar.
ARG BASE=docker.io/library/node:24-slim

FROM ${BASE} AS build
WORKDIR /source
COPY . .
# `npm ci` also builds. The folder `package` ends up with the npm package and the locked versions of its dependencies.
RUN npm ci \
 && tar -xzf "$(npm pack --ignore-scripts --silent)" \
 && npm prune --omit=dev --ignore-scripts \
 && mv node_modules package/ \
 && chmod -R a+rX package

FROM ${BASE}
COPY --from=build /source/package /usr/local/lib/keel
# A new volume gets the mode of /var/lib/etcd, so that any user can create a data directory in it.
RUN for suffix in '' ctl utl; do \
      ln -s "../lib/keel/dist/cli/keel$suffix.js" "/usr/local/bin/keel$suffix" \
      && ln -s "keel$suffix" "/usr/local/bin/etcd$suffix" || exit; \
    done \
 && mkdir -p /var/lib/etcd && chmod 1777 /var/lib/etcd

ENV ETCD_IMPORT_ETCD_DATA=true
# The rest is as in etcd's image. That includes the user root, since only root can read the keys that kubeadm makes.
WORKDIR /var/lib/etcd
EXPOSE 2379 2380
ENTRYPOINT []
CMD ["/usr/local/bin/etcd"]
