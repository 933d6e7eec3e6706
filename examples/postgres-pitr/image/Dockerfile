FROM postgres:18
RUN apt-get update \
 && apt-get install -y --no-install-recommends pgbackrest \
 && rm -rf /var/lib/apt/lists/*
COPY --chmod=644 pgbackrest.conf /etc/pgbackrest.conf
ENV PGBACKREST_STANZA=db PGBACKREST_PG1_PATH=$PGDATA
USER postgres
