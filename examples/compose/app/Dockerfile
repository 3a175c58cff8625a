FROM python:3.13-slim
RUN pip install --no-cache-dir 'psycopg2-binary>=2.9,<3'
WORKDIR /app
COPY *.py ./
# The base image has no bytecode, so each start would compile the standard library.
RUN python3 -m compileall -q -x test /usr/local/lib/python3.13 .
USER nobody
