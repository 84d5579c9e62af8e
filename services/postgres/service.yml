title: PostgreSQL
port: 9187
prefix: pg_
metric: pg_up
up: pg_up
dashboard: promhive-postgres
