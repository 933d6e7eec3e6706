# The test's stand-in for this image has Python and psycopg.
FROM debian:trixie-slim
COPY --chmod=644 app.py /app.py
USER nobody
CMD ["python3", "-u", "/app.py"]
