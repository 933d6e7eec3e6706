ARG NEW=18
FROM postgres:${NEW}
ARG OLD=17
RUN apt-get update \
 && apt-get install -y --no-install-recommends "postgresql-$OLD" \
 && rm -rf /var/lib/apt/lists/*
ENV PG_OLD_MAJOR=$OLD
COPY --chmod=755 upgrade-and-start /usr/local/bin/
USER postgres
ENTRYPOINT ["upgrade-and-start"]
CMD ["postgres"]
