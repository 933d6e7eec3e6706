FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends python3-psycopg \
 && rm -rf /var/lib/apt/lists/*
COPY --chmod=644 app.py /app.py
USER nobody
CMD ["python3", "/app.py"]
