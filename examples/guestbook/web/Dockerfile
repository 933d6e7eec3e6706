FROM docker.io/library/python:3-slim
WORKDIR /app
COPY *.py ./
USER 65534
CMD ["python3", "-u", "app.py"]
