FROM python:3.13-slim
RUN pip install --no-cache-dir 'psycopg2-binary>=2.9,<3'
WORKDIR /app
COPY *.py ./
USER nobody
