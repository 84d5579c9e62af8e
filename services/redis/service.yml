title: Redis
port: 9121
prefix: redis_
metric: redis_up
up: redis_up
dashboard: promhive-redis
