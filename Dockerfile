# The image of one node. Any container engine can build it; BuildKit is not needed.
#
#   docker build -t parkingd .
#
# BASE is a slim image with Python 3.14 or newer, its venv module, and tzdata. INDEX_URL is the
# package index; downloads must match the hashes in requirements.lock.
ARG BASE=python:3.15-slim

FROM ${BASE} AS build
ARG INDEX_URL=https://pypi.org/simple
ENV PIP_INDEX_URL=${INDEX_URL} PIP_NO_CACHE_DIR=1 \
    PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore
WORKDIR /source
# Dependencies first, because this layer rarely changes.
COPY requirements.lock ./
RUN python3 -m venv /opt/parkingd \
    && /opt/parkingd/bin/pip install --require-hashes --only-binary :all: -r requirements.lock
COPY LICENSE README.md pyproject.toml setup.cfg ./
COPY docs/man ./docs/man
COPY parkingd ./parkingd
# setuptools is in the lock only to build this package; neither it nor pip is needed at run time.
RUN /opt/parkingd/bin/pip install --no-deps --no-index --no-build-isolation . \
    && /opt/parkingd/bin/pip check \
    && /opt/parkingd/bin/parkingd --version \
    && /opt/parkingd/bin/pip uninstall --yes setuptools \
    && /opt/parkingd/bin/pip uninstall --yes pip

FROM ${BASE}
ARG VERSION=unknown
ARG REVISION=unknown
LABEL org.opencontainers.image.title="parkingd" \
      org.opencontainers.image.description="The car park that no single machine can take down" \
      org.opencontainers.image.licenses="MIT" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
COPY --from=build /opt/parkingd /opt/parkingd
# The data directory belongs to the user below, and a new volume inherits that owner. A tmpfs
# belongs to root but inherits the mode of its mount point, so `--tmpfs /run/parkingd` needs no
# options.
RUN install -d -m 0700 -o 10001 -g 10001 /var/lib/parkingd && install -d -m 1777 /run/parkingd
# Inside the container, parkingd-ctl finds the daemon through PARKINGD_RUNTIME_DIR. SQLite's
# temporary files go to the data directory, the only writable place on disk.
ENV PATH=/opt/parkingd/bin:/usr/local/bin:/usr/bin:/bin \
    PYTHONUNBUFFERED=1 PYTHONDONTWRITEBYTECODE=1 \
    PARKINGD_DATA_DIR=/var/lib/parkingd PARKINGD_RUNTIME_DIR=/run/parkingd \
    SQLITE_TMPDIR=/var/lib/parkingd
# Numeric, so that runAsNonRoot can be checked.
USER 10001:10001
VOLUME ["/var/lib/parkingd"]
# Gossip and events between nodes; health, metrics and status where --ops is given.
EXPOSE 7744 7745 9744
STOPSIGNAL SIGTERM
# Checks liveness, not readiness: a node that is still joining is healthy.
HEALTHCHECK --interval=10s --timeout=5s --start-period=20s --retries=3 \
    CMD ["parkingd-ctl", "--timeout", "4", "status"]
ENTRYPOINT ["parkingd"]
CMD []
